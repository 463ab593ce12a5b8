// Logging in, and changes: their plan is shown first.
import { $, h } from './dom.js';
import { get, post } from './api.js';
import { bytes, short } from './format.js';

const dialog = $('#dialog');
export const session = { user: '', logged_in: false, actions: [], node: '', cluster: true };
let changed = () => {}; // called after a login and after a change

export function start(onChange) {
  changed = onChange;
  $('#user').addEventListener('click', () => (session.logged_in ? logout() : login()));
  for (const button of document.querySelectorAll('[data-change]')) button.addEventListener('click', () => change(button.dataset.change));
}

export async function refreshSession() {
  Object.assign(session, await get('session'));
  $('#user').textContent = session.logged_in ? `Log out ${session.user}` : 'Log in';
  return session;
}

async function logout() {
  await post('logout');
  await refreshSession();
  changed();
}

/** Opens the dialog with a form. submit returns what to do next, or throws what to say. */
function ask(title, fields, button, submit) {
  const problem = h('p', { class: 'bad', role: 'alert' });
  const ok = button && h('button', { class: 'primary', type: 'submit' }, button);
  const form = h('form', {
    submit: async (e) => {
      e.preventDefault();
      if (ok) ok.disabled = true;
      problem.textContent = '';
      try {
        await submit(Object.fromEntries(new FormData(form)));
      } catch (err) {
        problem.textContent = err.message;
        if (err.status === 401 && title !== 'Log in') login(() => ask(title, fields, button, submit));
      }
      if (ok) ok.disabled = false;
    },
  }, h('h2', { id: 'dialog-title' }, title), fields, problem,
  h('div', { class: 'buttons' }, h('button', { type: 'button', click: () => dialog.close() }, ok ? 'Cancel' : 'Close'), ok));
  dialog.replaceChildren(form);
  if (!dialog.open) dialog.showModal();
  form.querySelector('input, select, .primary')?.focus();
}

const field = (label, input) => h('label', null, label, input);

export function login(then) {
  ask('Log in', [
    h('p', null, 'Changes need an ACL user who may run their commands.', session.user && !session.logged_in && ` The user ${session.user} needs no password here.`),
    field('User', h('input', { name: 'user', value: 'default', autocomplete: 'username', autocapitalize: 'off', spellcheck: 'false' })),
    field('Password', h('input', { name: 'password', type: 'password', autocomplete: 'current-password' })),
  ], 'Log in', async (form) => {
    await post('login', form);
    await refreshSession();
    changed();
    if (then) then();
    else dialog.close();
  });
}

let nodes = [];
export const setNodes = (list) => { nodes = list; };
const primaries = () => nodes.filter((n) => n.role === 'primary');
const choice = (name, list, first) => h('select', { name }, first && h('option', { value: '' }, first), list.map((n) => h('option', { value: n.addr }, n.addr)));

const forms = {
  rebalance: () => ['Rebalance', [
    h('p', null, 'Gives every primary the same number of slots.'),
    h('label', { class: 'check' }, h('input', { type: 'checkbox', name: 'use_empty' }), ' also primaries that have none'),
  ]],
  reshard: () => ['Move slots', [
    field('Number of slots', h('input', { name: 'slots', type: 'number', min: 1, max: 16384, value: 100, required: true })),
    field('From', choice('from', primaries().filter((n) => n.slots), 'all other primaries')),
    field('To', choice('node', primaries())),
  ]],
  'add-node': () => ['Add a node', [
    h('p', null, 'The new node runs already, with cluster-enabled yes and without keys.'),
    field('Its address', h('input', { name: 'node', placeholder: '10.0.0.7:6379', required: true, spellcheck: 'false' })),
    field('Replica of', choice('replica_of', primaries(), 'none: a primary without slots')),
  ]],
};

/** Opens the form of a change, then its plan. */
export function change(action) {
  if (!session.logged_in) return login(() => change(action));
  const [title, fields] = forms[action]();
  ask(title, fields, 'Show the plan', (form) => plan({
    ...form, action, slots: Number(form.slots ?? 0), use_empty: form.use_empty === 'on',
  }));
}

/** Shows the plan of a change. It is carried out if the person says so. */
export async function plan(wanted) {
  const p = await post('plans', wanted);
  const title = p.title[0].toUpperCase() + p.title.slice(1);
  ask(title, [
    p.steps.length ? h('ol', { class: 'steps' }, p.steps.map((s) => h('li', null, step(s)))) : h('p', null, 'There is nothing to do.'),
    p.notes.map((note) => h('p', { class: 'none' }, note)),
  ], p.steps.length ? 'Carry out' : null, async () => {
    await post(`plans/${p.plan_id}/apply`);
    dialog.close();
    changed();
  });
}

const slots = (s) => `${short(s.slots)} ${s.slots === 1 ? 'slot' : 'slots'}`;
const sentences = {
  'move-slots': (s) => `${s.node} gives ${slots(s)} to ${s.target}`,
  'copy-libraries': (s) => `${s.node} copies function libraries to ${s.target} (${s.libraries.join(', ')})`,
  'take-over': (s) => `${s.node} takes over from ${s.target}`,
  meet: (s) => `${s.node} joins the cluster of ${s.target}`,
  replicate: (s) => `${s.node} becomes a replica of ${s.target}`,
  reset: (s) => `${s.node} leaves the cluster and deletes its data`,
  forget: (s) => `${s.target} is removed from the cluster`,
};
const step = (s) => sentences[s.action]?.(s) ?? `${s.action} ${s.node}`;

/** What is known about a node, and what can be done with it. */
export function node(n) {
  const facts = [
    ['id', n.id], ['role', n.role], ['zone', n.availability_zone], ['version', n.redwing_version], ['slots', n.role === 'primary' ? short(n.slots) : null],
    ['keys', short(n.keys)], ['memory', bytes(n.used_memory)], ['clients', short(n.clients)], ['lag', n.lag_bytes == null ? null : bytes(n.lag_bytes)],
  ].filter(([, value]) => value != null);
  const act = (action, text) => h('button', {
    type: 'button',
    click: async () => {
      const go = () => plan({ action, node: n.addr }).catch((err) => ask(n.addr, h('p', { class: 'bad' }, err.message), null, () => {}));
      if (session.logged_in) await go();
      else login(go);
    },
  }, text);
  ask(n.addr, [
    h('dl', null, facts.map(([name, value]) => [h('dt', null, name), h('dd', null, value)])),
    h('div', { class: 'actions' },
      n.role === 'replica' ? act('failover', 'Make it the primary') : act('drain', 'Let a replica take over'),
      act('remove-node', 'Remove from the cluster')),
  ], null, () => {});
}
