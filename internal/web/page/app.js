// The page: which panel asks for what, and how often.
import { $, h, show } from './dom.js';
import { get, poll, post } from './api.js';
import { bytes, count, rate, short } from './format.js';
import * as cluster from './cluster.js';
import * as dialogs from './dialogs.js';
import * as lists from './lists.js';
import * as slotmap from './slotmap.js';

const now = { status: null, moves: [], work: {}, events: [], calls: null };
const problems = new Map(); // errors by panel

/** Shows what went wrong, or that it is over. */
function failed(panel, err) {
  if (err) problems.set(panel, err);
  else problems.delete(panel);
  const first = problems.values().next().value;
  $('#problem').hidden = !first;
  if (first) $('#problem').textContent = first instanceof TypeError || first.name === 'TimeoutError' ? 'This node does not answer.' : first.message;
  if (err?.status === 401) offerLogin();
}

/** A request from before a login may be refused after it, so the node is asked again. */
async function offerLogin() {
  if ($('#dialog').open) return;
  const session = await dialogs.refreshSession().catch(() => null);
  if (session && !session.logged_in && !$('#dialog').open) dialogs.login();
}
const warn = (err) => failed(document.body, err);

function header() {
  const s = now.status, health = $('#health');
  health.className = s.healthy ? '' : 'bad';
  health.textContent = s.healthy ? 'healthy' : !dialogs.session.cluster ? 'no link to its primary'
    : !s.quorum ? 'no majority' : s.down.length ? `${count(s.down.length, 'shard')} down` : 'needs attention';
  const memory = s.nodes.reduce((sum, n) => sum + (n.used_memory ?? 0), 0);
  show($('#totals'), [
    ['nodes', dialogs.session.cluster ? s.nodes.length : null], ['keys', short(s.keys)], ['memory', bytes(memory)],
    ['calls/s', now.calls == null ? null : rate(now.calls)],
  ].filter(([, value]) => value != null).map(([name, value]) => h('div', null, h('dt', null, name), h('dd', null, value))));
}

/** While all is quiet the cluster is asked less often: new events cause a look at once. */
const quiet = () => now.status?.healthy && !now.work.running && !now.moves.some(cluster.running);

async function refreshCluster() {
  const [status, moves, work] = await Promise.all([get('status'), get('migrations'), get('work')]);
  Object.assign(now, { status, moves, work });
  dialogs.setNodes(status.nodes);
  header();
  slotmap.update(status, moves.filter(cluster.running));
  cluster.shards(status, dialogs.node);
  cluster.moves(moves, work, cancel);
}

async function refreshEvents() {
  // The newest event gets the times of its phases later, so the last ones are asked for again.
  const after = now.events.at(-10)?.event ?? 0;
  const fresh = await get('events?after=' + after);
  if (fresh.at(-1)?.event > (now.events.at(-1)?.event ?? Infinity)) refreshStatus();
  now.events = now.events.filter((e) => e.event <= after).concat(fresh).slice(-500);
  cluster.events(now.events, $('#failovers').checked);
}

async function cancel() {
  if (!dialogs.session.logged_in) return dialogs.login(() => { $('#dialog').close(); cancel(); });
  await post('migrations/cancel').then(() => warn(null), warn);
  return refresh();
}

async function measure() {
  if (!dialogs.session.logged_in) return dialogs.login(() => { $('#dialog').close(); measure(); });
  return post('hotkeys').then(() => warn(null), warn);
}

let refresh = () => {}, refreshStatus = () => {};

async function start() {
  const session = await dialogs.refreshSession();
  document.body.classList.toggle('plain', !session.cluster);
  document.title = `Redwing ${session.node}`;
  dialogs.start(() => { problems.clear(); warn(null); refresh(); });
  slotmap.start(warn);
  $('#measure').addEventListener('click', measure);
  $('#failovers').addEventListener('change', () => cluster.events(now.events, $('#failovers').checked));
  $('#monitoring').addEventListener('change', () => refresh());
  const panel = (id, period, path, draw) => poll($(id), () => period, async () => draw(await get(path)), failed);
  const all = [
    panel('#commands', 3000, 'commands', (list) => { now.calls = lists.commands(list); }),
    panel('#slowlog', 5000, 'slowlog', lists.slowlog),
    panel('#clients', 5000, 'clients', lists.clients),
  ];
  if (session.cluster) {
    refreshStatus = poll($('main'), () => (quiet() ? 5000 : 1000), refreshCluster, failed);
    all.push(
      refreshStatus,
      poll($('#events'), () => 1000, refreshEvents, failed),
      poll($('#slots'), () => 5000, slotmap.refreshHeat, failed),
      panel('#memory', 4000, 'memory', lists.memory),
      panel('#hotkeys', 5000, 'hotkeys', lists.hotkeys),
    );
  } else {
    all.push(panel('main', 3000, 'status', (status) => { now.status = status; header(); }));
  }
  refresh = () => all.forEach((run) => run());
}

start().catch(warn);
