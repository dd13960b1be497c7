// @ts-check
/** Draws an overload from a seed: crowds of clients that together have more bytes in flight than the memory limit. */
import { Random } from '../../../dist/base/random.js';
import { fraction, size } from './draw.js';

/**
 * @typedef {object} Crowd Each of its callers makes one call, all at once. `tests/go/turns` runs it.
 * @property {'puts' | 'gets' | 'transactions' | 'watchers' | 'replays'} kind Watchers get the events of all puts.
 * @property {number} callers
 * @property {number} connections
 * @property {number} [valueBytes]
 * @property {number} [width] The keys of a get, the gets of a transaction, or the events of a replay.
 * @property {boolean} [isJson] It uses HTTP/1.1, with a connection for each caller.
 * @property {'socket' | 'streams' | 'slow' | 'sending' | undefined} [stall] See `tests/go/turns/stalls.go`.
 *
 * @typedef {object} Overload
 * @property {string} name A seed, or the name of a fixed load.
 * @property {number} memoryMiB The limit of the proxy if there is one, and otherwise of each member.
 * @property {boolean} [isUnlimited] The crowds are sized for that limit, but it is not set.
 * @property {number} members
 * @property {number} identities
 * @property {boolean} isTls
 * @property {'plain' | 'namespace' | undefined} [proxy]
 * @property {number} [groups] Puts and watchers are spread over this many prefixes.
 * @property {Crowd[]} crowds
 *
 * @typedef {{ bytes: number, connections: number, allowsJson: boolean }} Share What one draw may use.
 */

const callersMax = 10_000;
const valueBytesMax = 1_000_000;
const dataBytesMax = 24e6;

/** @type {(kind: Crowd['kind'], callers: number, rest?: Partial<Crowd>) => Crowd} */
const crowd = (kind, callers, rest) => ({ kind, callers, connections: callers, ...rest });

/** @type {Record<string, Partial<Overload> & Pick<Overload, 'crowds'>>} Each has killed or blocked a member or a proxy. */
const fixed = {
  'large-puts': { crowds: [crowd('puts', 300, { valueBytes: 1e6 })] },
  'many-puts': { crowds: [crowd('puts', 3000, { connections: 600, valueBytes: 1e5 })] },
  'tls-puts': { memoryMiB: 512, isTls: true, crowds: [crowd('puts', 800, { connections: 400, valueBytes: 1e6 })] },
  'gigabyte-puts': { memoryMiB: 1024, crowds: [crowd('puts', 1500, { valueBytes: 1e6 })] },
  'tls-watchers': { isTls: true, crowds: [crowd('watchers', 800), crowd('puts', 2, { valueBytes: 5e5 })] },
  'paused-watchers': {
    groups: 300,
    crowds: [crowd('watchers', 300, { stall: 'streams' }), crowd('puts', 300, { connections: 1, valueBytes: 9e5 })],
  },
  'proxy-puts': { proxy: 'plain', crowds: [crowd('puts', 200, { valueBytes: 1e6 })] },
  'unread-gets': {
    crowds: [crowd('gets', 12, { valueBytes: 1e6, width: 1, stall: 'streams' }), crowd('puts', 1, { valueBytes: 2e4 })],
  },
  'unread-transactions': { crowds: [crowd('transactions', 2, { valueBytes: 100, width: 93_600, stall: 'streams' })] },
  'unread-proxy-lists': {
    proxy: 'namespace',
    crowds: [crowd('gets', 4, { valueBytes: 2 ** 19, width: 60, stall: 'streams' })],
  },
  'frozen-watchers': {
    crowds: [crowd('watchers', 150, { stall: 'socket' }), crowd('puts', 60, { connections: 1, valueBytes: 5e4 })],
  },
  'json-puts': { crowds: [crowd('puts', 300, { valueBytes: 1e6, isJson: true })] },
  'json-crowd': { crowds: [crowd('puts', 3000, { valueBytes: 130_000, isJson: true, stall: 'sending' })] },
  'json-lists': { crowds: [crowd('gets', 800, { valueBytes: 36_000, width: 11, isJson: true, stall: 'socket' })] },
  'proxy-json-watchers': {
    proxy: 'plain',
    groups: 300,
    crowds: [
      crowd('watchers', 300, { isJson: true, stall: 'socket' }),
      crowd('puts', 300, { connections: 1, valueBytes: 9e5 }),
    ],
  },
  'proxy-crowds': {
    proxy: 'plain',
    crowds: [
      crowd('replays', 7000, { connections: 1500, valueBytes: 3000, width: 7, stall: 'slow' }),
      crowd('puts', 7500, { connections: 1300, valueBytes: 20_000, stall: 'sending' }),
    ],
  },
  'proxy-replays': {
    proxy: 'plain',
    crowds: [crowd('replays', 3000, { connections: 12, valueBytes: 54_000, width: 2, stall: 'socket' })],
  },
  'unread-proxy-transactions': {
    memoryMiB: 512,
    proxy: 'plain',
    crowds: [
      crowd('transactions', 10_000, { connections: 1700, valueBytes: 40_000, width: 2, stall: 'streams' }),
      crowd('gets', 4, { valueBytes: 2e5, width: 4 }),
    ],
  },
};
export const fixedNames = Object.keys(fixed);

/** @type {(name: string) => Overload} */
export function overloadOf(name) {
  if (/^\d+$/.test(name)) return draw(Number(name));
  const load = fixed[name];
  if (load === undefined) throw new Error(`${name} is neither a seed nor one of ${fixedNames.join(', ')}`);
  return { name, memoryMiB: 256, members: 1, identities: 1, isTls: false, ...load };
}

/** @type {(seed: number) => Overload} */
function draw(seed) {
  const random = new Random(seed);
  const memoryMiB = random.pick([256, 512]);
  const proxy = random.oneIn(4) ? random.pick(/** @type {const} */ (['plain', 'namespace'])) : undefined;
  // Three larger members would take too long to store what overloads them.
  const members = proxy === undefined && memoryMiB === 256 && random.oneIn(2) ? 3 : 1;
  const [isTls, identities] = [random.oneIn(3), random.pick([1, 16])];
  const kinds = [...new Set(Array.from({ length: random.pick([1, 2]) }, () => random.pick(Object.values(draws))))];
  const share = {
    bytes: (memoryMiB * 2 ** 20 * (1.1 + 0.5 * fraction(random))) / kinds.length,
    connections: (isTls ? 2000 : 6000) / kinds.length,
    // etcd's gRPC proxy has no JSON gateway, so only a fixed load uses ours.
    allowsJson: proxy === undefined,
  };
  // Watchers would multiply the bytes of a crowd of puts.
  const chosen = kinds.includes(draws.watchers)
    ? kinds.map((kind) => (kind === draws.puts ? draws.gets : kind))
    : kinds;
  const crowds = chosen.flatMap((kind) => kind(random, share));
  // Stalled clients must not block one whose messages are too large to pass as small calls.
  if (crowds.every(({ stall }) => stall !== undefined))
    crowds.push(crowd('puts', 4, { valueBytes: 2e4 }), crowd('gets', 4, { valueBytes: 2e5, width: 4 }));
  return { name: String(seed), memoryMiB, members, identities, isTls, proxy, crowds };
}

/** @satisfies {Record<Crowd['kind'], (random: Random, share: Share) => Crowd[]>} */
const draws = {
  puts(random, share) {
    const clients = drawClients(random, share, valueBytesMax, ['sending']);
    return [{ kind: 'puts', ...clients, valueBytes: Math.ceil(share.bytes / clients.callers) }];
  },
  gets: (random, share) => [{ kind: 'gets', ...drawReaders(random, share) }],
  replays: (random, share) => [{ kind: 'replays', ...drawReaders(random, share) }],
  transactions(random, share) {
    const clients = drawClients(random, { ...share, allowsJson: false }, dataBytesMax, ['socket', 'streams', 'slow']);
    const bytes = share.bytes / clients.callers;
    // Each get takes microseconds, so their total is bounded.
    const width = size(random, Math.ceil(bytes / valueBytesMax), Math.min(90_000, 1e6 / clients.callers, bytes / 10));
    return [{ kind: 'transactions', ...clients, width, valueBytes: Math.ceil(bytes / width) }];
  },
  watchers(random, share) {
    const { width, valueBytes, ...clients } = drawReaders(random, share);
    return [{ kind: 'watchers', ...clients }, crowd('puts', width, { connections: 1, valueBytes })];
  },
};

/** @type {(random: Random, share: Share) => Omit<Crowd, 'kind'> & { width: number, valueBytes: number }} */
function drawReaders(random, share) {
  const clients = drawClients(random, share, dataBytesMax, ['socket', 'streams', 'slow']);
  const bytes = share.bytes / clients.callers;
  const width = size(random, Math.ceil(bytes / valueBytesMax), Math.min(2000, 3e5 / clients.callers, bytes / 100));
  return { ...clients, width, valueBytes: Math.ceil(bytes / width) };
}

/** @type {(random: Random, share: Share, callBytesMax: number, stalls: Crowd['stall'][]) => Omit<Crowd, 'kind'>} */
function drawClients(random, { bytes, connections: connectionsMax, allowsJson }, callBytesMax, stalls) {
  const callersMin = Math.ceil(bytes / callBytesMax);
  const isJson = allowsJson && random.oneIn(3);
  const drawCallers = () => size(random, callersMin, isJson ? connectionsMax : callersMax);
  const callers = Math.max(drawCallers(), drawCallers());
  const connections = Math.min(connectionsMax, isJson || !random.oneIn(3) ? callers : size(random, 1, callers));
  const stall = random.oneIn(2) ? random.pick(stalls) : undefined;
  // HTTP/1.1 has no streams.
  return { callers, connections, isJson, stall: isJson && stall === 'streams' ? 'socket' : stall };
}

/** @type {(load: Overload) => string} */
export function describeOverload({ name, memoryMiB, isUnlimited, members, identities, isTls, proxy, crowds }) {
  const servers = members === 1 ? 'one member' : `${members} members`;
  const target = proxy === undefined ? servers : `a proxy${proxy === 'namespace' ? ' with a namespace' : ''}`;
  const size = isUnlimited ? 'and no memory limit' : `of ${memoryMiB} MiB`;
  const setting = [`${target} ${size}`, ...(isTls ? ['TLS'] : []), `identities ${identities}`];
  const lines = crowds.map(({ kind, ...sizes }) => {
    const shown = Object.entries(sizes).filter(([, value]) => value);
    return `  ${kind}: ${shown.map(([name, value]) => (value === true ? name : `${name} ${value}`)).join(', ')}`;
  });
  return [`load ${name}: ${setting.join(', ')}`, ...lines].join('\n');
}
