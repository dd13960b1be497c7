// @ts-check
/**
 * Draws a mixed load from a seed. Sizes are drawn across orders of magnitude, and nothing depends on the server.
 *
 * Rates come from a rough cost of each request, so that an activity asks for a fifth of a core to two cores.
 */
import { Random } from '../../../dist/base/random.js';

/**
 * @typedef {object} Activity `tests/go/turns` runs it.
 * @property {Kind} kind
 * @property {number} [callers] The requests in flight at most.
 * @property {number} [rate] The requests offered in a second.
 * @property {number} [burst] The requests that are due at the same time.
 * @property {number} [connections]
 * @property {number} [watchers]
 * @property {number} [valueBytes]
 * @property {number} [keys]
 * @property {number} [width] The keys of a page, a transaction, a deletion or a revision.
 * @property {number} [events] The length of a history.
 * @property {number} [leases]
 * @property {boolean} [prevKv]
 * @property {boolean} [serializable]
 * @property {boolean} [isReadOnly]
 *
 * @typedef {object} Load
 * @property {number} seed
 * @property {number} seconds
 * @property {number} members
 * @property {boolean} isLeaderOnly Otherwise the activities use all members. The probes always use the leader.
 * @property {boolean} isTls
 * @property {number} identities With one, the probes are the same client as the activities.
 * @property {number | undefined} memoryMiB The limit of each member.
 * @property {Activity[]} activities
 *
 * @typedef {'writers' | 'gets' | 'lists' | 'watchers' | 'replays' | 'deletions' | 'transactions' | 'expiry' | 'compaction' | 'snapshots'} Kind
 *
 * @typedef {object} Limits What one activity may use.
 * @property {number} inFlightBytes
 * @property {number} connections
 * @property {number} fillKeys
 * @property {number} fillBytes
 * @property {number} writeCost How much more a write costs than on one member.
 * @property {number} cores
 * @property {number} watchers Those that get the activity's events.
 * @property {boolean} prevKv Whether those watchers also get the previous values.
 */

const seconds = 4;
export const inFlightBytesMax = 256 * 2 ** 20;
const callersMax = 5000;
const valueBytesMax = 1_000_000;
/** The size of a key and its revisions in a response. */
const keyBytes = 50;

/** @type {Kind[]} */
const writing = ['writers', 'transactions', 'deletions', 'expiry'];
/** @type {Kind[]} Live watchers multiply the work of other activities, so they are drawn more often. */
const kinds = [...writing, 'writers', 'gets', 'lists', 'replays', 'compaction', 'snapshots', 'watchers', 'watchers'];

/** @type {(seed: number) => Load} */
export function drawLoad(seed) {
  const random = new Random(seed);
  const members = random.pick([1, 3]);
  const isTls = random.oneIn(3);
  const memoryMiB = random.pick([undefined, undefined, undefined, 256, 512, 1024]);
  const chosen = drawKinds(random);
  const others = chosen.filter((kind) => kind !== 'watchers');
  // Handshakes take too long for more, and a member with little memory rejects further connections by design.
  const connections = Math.min(isTls ? 1000 : callersMax, 2 * (memoryMiB ?? callersMax));
  const watching = chosen.includes('watchers') ? drawWatchers(random, connections) : undefined;
  /** @type {Activity[]} */
  const activities = others.map((kind) => ({
    kind,
    ...draws[kind](random, {
      inFlightBytes: inFlightBytesMax / others.length,
      connections: Math.floor(connections / 4),
      fillKeys: 100_000 / members / others.length,
      fillBytes: 48e6 / members / others.length,
      writeCost: members === 1 ? 1 : 2.5,
      cores: (0.2 * 10 ** fraction(random)) / others.length,
      watchers: writing.includes(kind) ? (watching?.watchers ?? 0) : 0,
      prevKv: watching?.prevKv ?? false,
    }),
  }));
  if (watching !== undefined) activities.push(watching);
  const [isLeaderOnly, identities] = [random.oneIn(2), random.pick([1, 16])];
  return { seed, seconds, members, isLeaderOnly, isTls, identities, memoryMiB, activities };
}

/** @type {(random: Random) => Kind[]} */
function drawKinds(random) {
  const chosen = new Set(Array.from({ length: random.oneIn(4) ? 1 : 2 }, () => random.pick(kinds)));
  // The compaction would remove the history.
  if (chosen.has('compaction') && chosen.has('replays')) return drawKinds(random);
  if (chosen.has('watchers') && !writing.some((kind) => chosen.has(kind))) chosen.add(random.pick(writing));
  return [...chosen];
}

/** @type {(random: Random, connectionsMax: number) => Activity} */
function drawWatchers(random, connectionsMax) {
  const watchers = Math.max(size(random, 1, callersMax), size(random, 1, callersMax));
  const connections = Math.min(connectionsMax, random.oneIn(2) ? watchers : size(random, 1, watchers));
  return { kind: 'watchers', watchers, connections, prevKv: random.oneIn(3) };
}

/** @type {Record<Exclude<Kind, 'watchers'>, (random: Random, limits: Limits) => Omit<Activity, 'kind'>>} */
const draws = {
  writers(random, limits) {
    const valueBytes = drawValueBytes(random, limits);
    const keys = size(random, 1, Math.min(100_000, limits.fillBytes / valueBytes));
    return { valueBytes, keys, ...drawPace(random, limits, writeOf(limits, 1, valueBytes)) };
  },
  gets(random, limits) {
    const data = drawData(random, limits);
    return { ...data, serializable: random.oneIn(3), ...drawPace(random, limits, readOf(1, data.valueBytes)) };
  },
  lists(random, limits) {
    const data = drawData(random, limits);
    const width = size(random, Math.min(10, data.keys), data.keys);
    const pace = drawPace(random, limits, readOf(width, data.valueBytes));
    return { ...data, width, serializable: random.oneIn(3), ...pace };
  },
  transactions(random, limits) {
    const isReadOnly = limits.watchers === 0 && random.oneIn(3);
    const width = size(random, 8, 128);
    const valueBytes = drawValueBytes(random, limits, width);
    const keys = size(random, width, Math.min(limits.fillKeys, limits.fillBytes / valueBytes));
    const { bytes, micros } = isReadOnly ? readOf(width, valueBytes) : writeOf(limits, width, valueBytes);
    const pace = drawPace(random, limits, { bytes, micros: micros + 3 * width });
    return { valueBytes, keys, width, isReadOnly, ...pace };
  },
  deletions(random, limits) {
    const { valueBytes, keys } = drawDoomedData(random, limits);
    const requests = size(random, 1, Math.min(100, keys));
    const width = Math.floor(keys / requests);
    const callers = size(random, 1, requests);
    const burst = random.oneIn(2) && requests % callers === 0 ? callers : 1;
    return { valueBytes, keys, width, prevKv: random.oneIn(3), callers, burst, rate: requests / seconds };
  },
  expiry(random, limits) {
    const data = drawDoomedData(random, limits);
    // A leader revokes 1,000 leases a second.
    const leasesMax = Math.min(2500, data.keys);
    return { ...data, leases: Math.max(size(random, 1, leasesMax), size(random, 1, leasesMax)) };
  },
  replays(random, limits) {
    const history = drawHistory(random, limits);
    const prevKv = random.oneIn(3);
    const { bytes, micros } = readOf(history.events * (prevKv ? 2 : 1), history.valueBytes);
    return { ...history, prevKv, ...drawPace(random, limits, { bytes, micros: micros + history.events }) };
  },
  compaction: (random, limits) => ({ ...drawHistory(random, limits), callers: 1, rate: size(random, 1, 8) / seconds }),
  snapshots(random, limits) {
    const data = drawData(random, limits);
    const { bytes, micros } = readOf(data.keys, data.valueBytes);
    // A snapshot also has the data of the other activity.
    const pace = drawPace(random, limits, { bytes: bytes + limits.fillBytes, micros: 20_000 + 4 * micros });
    return { ...data, ...pace };
  },
};

/** @typedef {{ bytes: number, micros: number }} Cost The bytes in flight and the CPU time of one request. */

/** @type {(keys: number, valueBytes: number) => Cost} */
function readOf(keys, valueBytes) {
  const bytes = keys * (keyBytes + valueBytes);
  return { bytes, micros: 10 + 0.4 * keys + bytes / 700 };
}

/** @type {(limits: Limits, keys: number, valueBytes: number) => Cost} It includes the events. */
function writeOf(limits, keys, valueBytes) {
  const { watchers, prevKv, writeCost } = limits;
  const eventBytes = watchers * keys * (keyBytes + valueBytes) * (prevKv ? 2 : 1);
  const micros = writeCost * (15 + keys * (4 + valueBytes / 100)) + watchers * (2 + 0.1 * keys) + eventBytes / 700;
  return { bytes: keys * (keyBytes + valueBytes) + eventBytes, micros };
}

/** @type {(random: Random, limits: Limits, cost: Cost) => Omit<Activity, 'kind'>} */
function drawPace(random, limits, { bytes, micros }) {
  const callers = size(random, 1, Math.min(callersMax, limits.inFlightBytes / bytes));
  const rate = Number(Math.max(1 / seconds, (limits.cores * 1e6) / micros).toPrecision(2));
  const burst = random.oneIn(3) ? Math.min(callers, Math.ceil(rate * seconds)) : 1;
  return { callers, connections: size(random, 1, Math.min(callers, limits.connections)), rate, burst };
}

/** @type {(random: Random, limits: Limits, keysInRequest?: number) => number} The events of one request must fit. */
function drawValueBytes(random, limits, keysInRequest = 1) {
  const copies = 1 + limits.watchers * (limits.prevKv ? 2 : 1);
  const fitting = limits.inFlightBytes / copies / keysInRequest - keyBytes;
  return size(random, 10, Math.min(valueBytesMax / keysInRequest, fitting));
}

/** @type {(random: Random, limits: Limits) => { valueBytes: number, keys: number }} */
function drawData(random, { fillKeys, fillBytes }) {
  const valueBytes = size(random, 10, valueBytesMax);
  const keysMax = Math.min(fillKeys, fillBytes / valueBytes);
  return { valueBytes, keys: size(random, Math.max(2, keysMax / 30), keysMax) };
}

/** @type {typeof drawData} Keys that may all be deleted at once, so all their events must fit. */
function drawDoomedData(random, limits) {
  const { valueBytes, keys } = drawData(random, limits);
  const eventBytes = limits.prevKv ? 2 * keyBytes + valueBytes : keyBytes;
  const fitting = Math.floor(limits.inFlightBytes / (keyBytes + valueBytes + limits.watchers * eventBytes));
  return fitting < 2 ? drawDoomedData(random, limits) : { valueBytes, keys: Math.min(keys, fitting) };
}

/** @type {(random: Random, limits: Limits) => { valueBytes: number, events: number, keys: number, width: number }} */
function drawHistory(random, limits) {
  const { valueBytes, keys: events } = drawData(random, limits);
  // Each revision takes a request to fill.
  const widthMin = Math.ceil(events / (limits.fillKeys / 10));
  const keys = size(random, widthMin, events);
  return { valueBytes, events, keys, width: size(random, widthMin, Math.min(keys, 128)) };
}

/** @type {(random: Random, min: number, max: number) => number} Each order of magnitude is equally likely. */
export function size(random, min, max) {
  const drawn = Math.floor(min * ((max + 1) / min) ** fraction(random));
  return Math.max(Math.ceil(min), Math.min(drawn, Math.floor(max)));
}

/** @type {(random: Random) => number} */
export const fraction = (random) => random.uint32() / 2 ** 32;

/** @type {(load: Load) => string} */
export function describe({ seed, members, isLeaderOnly, isTls, identities, memoryMiB, activities }) {
  const cluster = [
    members === 1 ? 'one member' : `${members} members${isLeaderOnly ? ', all load on the leader' : ''}`,
    ...(isTls ? ['TLS'] : []),
    identities === 1 ? 'one identity' : `${identities} identities`,
    ...(memoryMiB === undefined ? [] : [`${memoryMiB} MiB`]),
  ];
  const lines = activities.map(({ kind, ...sizes }) => {
    const shown = Object.entries(sizes).filter(([, value]) => value !== false);
    return `  ${kind}: ${shown.map(([name, value]) => (value === true ? name : `${name} ${value}`)).join(', ')}`;
  });
  return [`seed ${seed}: ${cluster.join(', ')}`, ...lines].join('\n');
}
