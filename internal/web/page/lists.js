// Commands, keys, slow commands and clients.
import { $, bar, h, show, table } from './dom.js';
import { bytes, count, moment, rate, short, usec } from './format.js';

const history = []; // calls a second of all commands, oldest first

export function commands(all) {
  const list = all.filter((c) => !c.monitoring || $('#monitoring').checked);
  const total = list.reduce((sum, c) => sum + c.calls_per_second, 0);
  history.push(total);
  if (history.length > 150) history.shift();
  const top = Math.max(1, ...list.map((c) => c.calls_per_second));
  show($('#commands .body'), chart(total), table(list.slice(0, 15), [
    ['command', (c) => c.command.replace('|', ' '), 'name'],
    ['calls/s', (c) => rate(c.calls_per_second), 'number'],
    ['', (c) => bar(c.calls_per_second / top), 'bars'],
    ['p50', (c) => usec(c.p50_usec), 'number'],
    ['p99', (c) => usec(c.p99_usec), 'number'],
    ['p99.9', (c) => usec(c.p999_usec), 'number'],
    ['calls', (c) => short(c.calls), 'number wide-only'],
  ], 'No command has run.'));
  return total;
}

/** The last minutes as an area. */
function chart(total) {
  const svg = (tag, props) => {
    const el = document.createElementNS('http://www.w3.org/2000/svg', tag);
    for (const [k, v] of Object.entries(props)) el.setAttribute(k, v);
    return el;
  };
  const top = Math.max(1, ...history), x = (i) => 150 - history.length + 1 + i;
  const points = history.map((n, i) => `${x(i)},${(40 - (38 * n) / top).toFixed(1)}`);
  const area = svg('svg', { viewBox: '0 0 150 40', preserveAspectRatio: 'none', 'aria-hidden': 'true' });
  area.append(svg('path', { class: 'area', d: `M${x(0)},40 L${points.join(' ')} L150,40 Z` }), svg('path', { class: 'line', d: `M${points.join(' ')}` }));
  return h('figure', null, area, h('figcaption', null, h('b', null, rate(total)), ' calls/s', h('small', null, `highest ${rate(Math.max(...history))}`)));
}

export function memory(survey) {
  const all = survey.types.reduce((sum, t) => sum + t.memory_bytes, 0);
  show($('#memory .body'),
    table(survey.types, [
      ['type', (t) => t.type], ['keys', (t) => short(t.keys), 'number'], ['memory', (t) => bytes(t.memory_bytes), 'number'],
      ['', (t) => bar(t.memory_bytes / all), 'bars'],
    ], survey.keys_denied ? 'No key was measured.' : 'There are no keys.'),
    survey.key_list.length ? table(survey.key_list.slice(0, 10), [
      ['biggest keys', (k) => k.key, 'name'], ['type', (k) => k.type], ['memory', (k) => bytes(k.memory_bytes), 'number'],
    ]) : null,
    survey.keys ? h('p', { class: 'none' }, `Estimated from ${count(survey.keys, 'key')}.`) : null,
    survey.keys_denied ? h('p', { class: 'none' }, `This user may not read ${count(survey.keys_denied, 'key')} of the sample.`) : null);
}

export function hotkeys(found) {
  $('#measure').disabled = found.running;
  show($('#hotkeys .body'),
    table(found.key_list.slice(0, 10), [
      ['key', (k) => k.key, 'name'], ['CPU time', (k) => usec(k.cpu_usec), 'number'], ['traffic', (k) => bytes(k.network_bytes), 'number'],
    ], found.running ? 'Measuring ...' : found.measured_ms ? 'No key was used.' : 'Not measured yet.'),
    found.key_list.length ? h('p', { class: 'none' }, `Measured for ${Math.round(found.measured_ms / 1000)} s.`) : null);
}

export const slowlog = (list) => show($('#slowlog .body'), table(list.slice(0, 15), [
  ['time', (c) => moment(c.time)], ['took', (c) => usec(c.usec), 'number'], ['command', (c) => c.command, 'name'], ['node', (c) => c.node, 'wide-only'],
], 'No command was slow.'));

export const clients = (list) => show($('#clients .body'), table(list.slice(0, 30), [
  ['client', (c) => c.client, 'name'], ['name', (c) => c.name], ['user', (c) => c.user], ['library', (c) => c.client_library, 'wide-only'],
  ['connections', (c) => short(c.connections), 'number'], ['nodes', (c) => c.node_count, 'number wide-only'],
  ['memory', (c) => bytes(c.memory_bytes), 'number'], ['last command', (c) => c.command.replace('|', ' '), 'wide-only'],
], 'There are no clients.'));
