// The map of the 16384 slots: one point each, 128 in a row.
import { $, h, show, table } from './dom.js';
import { get } from './api.js';
import { bytes, count, short } from './format.js';

const SLOTS = 16384, SIDE = 128;
const map = $('#map'), pen = map.getContext('2d', { willReadFrequently: true });
const dark = matchMedia('(prefers-color-scheme: dark)');

const state = {
  owner: new Int16Array(SLOTS).fill(-1), // index in shards
  moving: new Uint8Array(SLOTS),
  shards: [], // addresses of the primaries
  metric: '', values: null, before: null,
  chosen: -1,
};

const units = {
  keys: (n) => count(n, 'key'),
  memory_bytes: (n) => `about ${bytes(n)}`,
  network_bytes: (n) => `${bytes(n)}/s`,
  calls: (n) => `${short(n)} calls/s`,
  cpu_usec: (n) => `${short(n)} µs/s`,
};
const counters = ['calls', 'network_bytes', 'cpu_usec']; // shown as what was added a second

/** "0-5 9" -> each slot */
export function* slotsOf(ranges) {
  for (const range of ranges.split(' ').filter(Boolean)) {
    const [from, to = from] = range.split('-').map(Number);
    for (let slot = from; slot <= to; slot++) yield slot;
  }
}

/** The shards in an order that a failover does not change: by their first address. */
export function shardsOf(status) {
  const compare = (a, b) => a.localeCompare(b, 'en', { numeric: true });
  return status.nodes.filter((n) => n.role === 'primary').map((primary) => {
    const nodes = status.nodes.filter((n) => n === primary || n.primary_id === primary.id);
    return { primary, nodes, first: nodes.map((n) => n.addr).sort(compare)[0] };
  }).sort((a, b) => !a.primary.slots - !b.primary.slots || compare(a.first, b.first));
}

/** Takes the owners from the status, and the slots that move from the list of moves. */
export function update(status, moves) {
  const shards = shardsOf(status).map((s) => s.primary).filter((n) => n.slots);
  state.shards = shards.map((n) => n.addr);
  state.owner.fill(-1);
  shards.forEach((n, i) => { for (const slot of slotsOf(n.slot_ranges)) state.owner[slot] = i; });
  state.moving.fill(0);
  for (const m of moves) for (const slot of slotsOf(m.slot_ranges)) state.moving[slot] = 1;
  draw();
}

/** Muted colours, so that only what moves stands out. */
export function shardColour(addr) {
  const i = state.shards.indexOf(addr), light = dark.matches ? 0.42 + 0.07 * (i % 3) : 0.86 - 0.06 * (i % 3);
  return `oklch(${light} 0.035 ${(250 + i * 137.5) % 360})`;
}

const known = new Map();

/** The red, green and blue of a CSS colour. */
function rgb(colour) {
  if (!known.has(colour)) {
    const dot = new OffscreenCanvas(1, 1).getContext('2d');
    dot.fillStyle = colour;
    dot.fillRect(0, 0, 1, 1);
    known.set(colour, dot.getImageData(0, 0, 1, 1).data);
  }
  return known.get(colour);
}

/** The red, green and blue of a property in style.css, as the browser shows it now. */
function property(name) {
  map.style.color = `var(${name})`;
  return rgb(getComputedStyle(map).color);
}

function draw() {
  const accent = property('--accent'), empty = property('--map');
  const owners = state.shards.map((addr) => rgb(shardColour(addr)));
  const top = state.values ? Math.max(1, ...state.values) : 1;
  const image = pen.createImageData(SIDE, SIDE);
  for (let slot = 0; slot < SLOTS; slot++) {
    let colour = owners[state.owner[slot]] ?? empty;
    if (state.metric) {
      const heat = state.values ? Math.log1p(state.values[slot]) / Math.log1p(top) : 0;
      colour = empty.map((c, i) => c + (accent[i] - c) * heat);
    } else if (state.moving[slot]) colour = accent;
    image.data.set(colour, 4 * slot);
  }
  if (state.chosen >= 0) image.data.set(property('--text'), 4 * state.chosen);
  pen.putImageData(image, 0, 0);
  show($('#legend'), state.metric ? legendOfHeat(top) : legendOfOwners());
  describe(state.chosen);
}

function legendOfOwners() {
  const slots = new Array(state.shards.length).fill(0);
  let moving = 0, free = 0;
  for (let slot = 0; slot < SLOTS; slot++) {
    if (state.owner[slot] < 0) free++;
    else slots[state.owner[slot]]++;
    moving += state.moving[slot];
  }
  const entry = (colour, text, n) => h('li', null, h('i', { style: { background: colour } }), text, ' ', h('small', null, short(n)));
  return [
    moving ? entry('var(--accent)', 'moving', moving) : null,
    state.shards.slice(0, 12).map((addr, i) => entry(shardColour(addr), addr, slots[i])),
    state.shards.length > 12 ? h('li', null, `and ${state.shards.length - 12} more`) : null,
    free ? entry('var(--map)', 'without an owner', free) : null,
  ];
}

function legendOfHeat(top) {
  if (!state.values) {
    return h('li', null, state.before === null ? 'The nodes do not measure this: set cluster-slot-stats-enabled yes.' : 'Measuring ...');
  }
  return h('li', null, '0', h('i', { class: 'heat' }), units[state.metric](top));
}

function describe(slot) {
  const text = slot < 0 ? 'Point at a slot, or click it to see its keys.' : [
    `Slot ${slot}`,
    state.shards[state.owner[slot]] ?? 'no owner',
    state.moving[slot] ? 'moving' : null,
    state.metric && state.values ? units[state.metric](state.values[slot]) : null,
  ].filter(Boolean).join(' · ');
  if ($('#slot').textContent !== text) $('#slot').textContent = text;
}

/** Asks for the numbers by which the map is coloured. */
export async function refreshHeat() {
  const metric = state.metric;
  if (!metric) return;
  const now = { at: performance.now(), values: (await get('slots?metric=' + metric)).values };
  if (metric !== state.metric) return;
  const before = state.before;
  state.before = now.values ? now : null;
  if (!counters.includes(metric) || !now.values) state.values = now.values;
  else if (before?.values) {
    const seconds = (now.at - before.at) / 1000;
    state.values = now.values.map((n, i) => Math.max(0, Math.ceil((n - before.values[i]) / seconds)));
  }
  draw();
}

/** Chooses a slot and shows its keys. */
export async function open(slot) {
  state.chosen = slot;
  draw();
  const found = await get('slots/' + slot);
  if (slot !== state.chosen) return;
  show($('#slot-keys'),
    h('h3', null, `Slot ${slot}: ${count(found.keys, 'key')}`),
    found.keys ? table(found.key_list, [
      ['key', (k) => k.key, 'name'], ['type', (k) => k.type], ['memory', (k) => bytes(k.memory_bytes), 'number'],
    ]) : null,
    found.keys > found.key_list.length ? h('p', { class: 'none' }, `and ${short(found.keys - found.key_list.length)} more`) : null);
}

/** The slot of a key, as the Redis cluster specification has it: CRC16 of the part in braces, if there is one. */
export function slotOfKey(key) {
  const open = key.indexOf('{'), close = key.indexOf('}', open + 1);
  const hashed = open >= 0 && close > open + 1 ? key.slice(open + 1, close) : key;
  let crc = 0;
  for (const byte of new TextEncoder().encode(hashed)) {
    crc ^= byte << 8;
    for (let i = 0; i < 8; i++) crc = (crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1) & 0xffff;
  }
  return crc % SLOTS;
}

function slotAt(event) {
  const box = map.getBoundingClientRect();
  const x = Math.floor(((event.clientX - box.left) / box.width) * SIDE), y = Math.floor(((event.clientY - box.top) / box.height) * SIDE);
  return x >= 0 && x < SIDE && y >= 0 && y < SIDE ? y * SIDE + x : -1;
}

/** Begins to listen. failed shows the error of a request. */
export function start(failed) {
  const choose = (slot) => open(slot).catch(failed);
  map.addEventListener('pointermove', (e) => describe(slotAt(e)));
  map.addEventListener('pointerleave', () => describe(state.chosen));
  map.addEventListener('click', (e) => choose(slotAt(e)));
  map.addEventListener('keydown', (e) => {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -SIDE, ArrowDown: SIDE, PageUp: -8 * SIDE, PageDown: 8 * SIDE }[e.key];
    if (step) {
      state.chosen = Math.min(SLOTS - 1, Math.max(0, state.chosen + step));
      draw();
    } else if (e.key === 'Enter' && state.chosen >= 0) choose(state.chosen);
    else return;
    e.preventDefault();
  });
  $('#find').addEventListener('change', (e) => {
    const text = e.target.value;
    if (text) choose(/^\d+$/.test(text) && text < SLOTS ? Number(text) : slotOfKey(text));
  });
  $('#metric').addEventListener('change', (e) => {
    Object.assign(state, { metric: e.target.value, values: null, before: undefined });
    draw();
    refreshHeat().catch(failed);
  });
  dark.addEventListener('change', draw);
}
