// @ts-check
/**
 * What the benchmark measures. A row's name begins with its interface. Sizes are drawn from the seed, and the number of
 * operations follows from them, so that etcd needs about a second of CPU time for a row.
 */
import { Random } from '../../dist/base/random.js';
import { client, ctl, ctlStart, members, proxy, restart, utl } from './row-kinds.js';

/**
 * @import { Measure } from './row-kinds.js'
 * @import { Load, Stage } from './stages.js'
 * @typedef {Stage & { rows: Record<string, Measure> }} Group Rows that share a stage.
 * @typedef {{ prefix: string, keys: number, valueBytes: number }} Data
 * @typedef {(low: number, high: number) => number} Draw
 */

/** @type {(seed: number) => Group[]} */
export function drawGroups(seed) {
  const random = new Random(seed);
  /** @type {Draw} */
  const draw = (low, high) => low + random.below(high - low + 1);
  const sizes = { small: draw(50, 400), medium: draw(2000, 6000), large: draw(100_000, 600_000) };
  /** @type {Data} Fits into the cache, and is not compressed. */
  const few = { prefix: '/few/', keys: draw(15_000, 25_000), valueBytes: sizes.small };
  // About 200 MB each, of which a member compresses all but the newest 80 MiB, and caches 32 MiB.
  const manySmall = { prefix: '/small/', keys: draw(500_000, 700_000), valueBytes: draw(200, 320) };
  const manyMedium = { prefix: '/medium/', keys: Math.round(2e8 / sizes.medium), valueBytes: sizes.medium };
  const writes = Object.values(sizes).map((valueBytes) => ({
    prefix: `/written-${valueBytes}/`,
    keys: Math.min(2000, Math.round(1e7 / valueBytes)),
    valueBytes,
  }));
  return [
    ...[manySmall, manyMedium].map((data) => ({
      fill: [filling(data)],
      rows: { ...readRows(data), ...toolRows(data), ...maintenanceRows(data) },
    })),
    { fill: [filling(few)], rows: { ...readRows(few), ...httpRows(few), ...startRows() } },
    ...apart({ rows: merged([...writes.map(writeRows), ...writes.map(sustainedRows)]) }),
    { rows: { ...deleteRows(few), ...watchRows(few, draw), ...leaseRows(few, draw), ...serviceRows(few) } },
    ...writes.map((data) => ({ feature: /** @type {const} */ ('v2'), rows: v2Rows(data) })),
    ...writes.map((data) => ({ members: 3, rows: basicRows('three members', data) })),
    .../** @type {const} */ (['tls', 'users', 'quotas', 'backups']).map((feature) => ({
      feature,
      rows: { ...basicRows(`with ${feature}`, few), ...securityRows[feature] },
    })),
  ];
}

/**
 * Gives each row a stage of its own. Otherwise one that happens to fill a value file would pay for the compression of what
 * the rows before it wrote.
 *
 * @type {(group: Group) => Group[]}
 */
const apart = (group) => Object.entries(group.rows).map(([name, measure]) => ({ ...group, rows: { [name]: measure } }));

/** @type {(tables: Record<string, Measure>[]) => Record<string, Measure>} */
const merged = (tables) => Object.assign({}, ...tables);

/** @type {(data: Data) => Load} Writes the keys in another order than they are read. */
const filling = (data) => ({ ...data, work: 'load', clients: 4, total: Math.ceil(data.keys / 128) });

/** @type {(data: Data, most: number, bytes?: number) => number} How many values make about `bytes`, up to `most`. */
const countOf = ({ valueBytes }, most, bytes = 3e7) => Math.min(most, Math.ceil(bytes / valueBytes));

const sizeOf = (/** @type {Data} */ { valueBytes }) => `${valueBytes} B`;
const amountOf = (/** @type {Data} */ data) => `${data.keys} keys of ${sizeOf(data)}`;
const base64 = (/** @type {string} */ text) => Buffer.from(text).toString('base64');
const jsonRange = (/** @type {Data} */ { prefix }) =>
  `"key":"${base64(prefix)}","range_end":"${base64(`${prefix.slice(0, -1)}0`)}"`;

/** @type {(data: Partial<Data>, request: string, total: number) => Load} */
const http = (data, request, total) => ({ ...data, system: 'http', request, total });

/** @type {(setting: string, data: Data) => Record<string, Measure>} */
function basicRows(setting, data) {
  const total = countOf(data, 8000, 1.5e7);
  return {
    [`grpc: put ${sizeOf(data)}, ${setting}`]: members({ ...data, work: 'put', total }),
    [`grpc: get ${sizeOf(data)}, ${setting}`]: members(
      { ...data, work: 'get', total },
      { before: { ...data, work: 'fill', total } },
    ),
  };
}

/** @type {Partial<Record<NonNullable<Stage['feature']>, Record<string, Measure>>>} */
const securityRows = {
  tls: { 'grpc: connect with TLS': members({ work: 'connect', total: 300 }) },
  users: {
    'grpc: log in': members({ work: 'login', total: 8 }),
    'grpc: add, change and delete a role': members({ work: 'role', total: 500 }),
  },
};

/** @type {(data: Data) => Record<string, Measure>} */
function writeRows(data) {
  const [size, total] = [sizeOf(data), countOf(data, 8000)];
  const put = { ...data, work: 'put', total };
  const get = { ...put, work: 'get', total: countOf(data, 8000, 2e8) };
  const stored = { before: { ...data, work: 'fill', total: data.keys } };
  return {
    [`grpc: put ${size}`]: members(put),
    [`grpc: put ${size}, one client`]: members({ ...put, clients: 1, total: countOf(data, 1500) }),
    [`grpc: put ${size} with the previous value`]: members({ ...put, work: 'put-previous' }),
    [`grpc: compare, put and get ${size}`]: members({ ...put, work: 'txn' }),
    [`grpc: get ${size}`]: members(get, stored),
    [`json: put ${size}`]: members(
      http(data, 'POST /v3/kv/put {"key":"{key64}","value":"{value64}"}', countOf(data, 3000)),
    ),
    [`json: get ${size}`]: members(http(data, 'POST /v3/kv/range {"key":"{key64}"}', countOf(data, 3000)), stored),
    [`proxy: put ${size}`]: proxy({ ...put, total: countOf(data, 8000, 6e7) }),
    [`proxy: get ${size}`]: proxy(get, 'grpc-proxy', stored),
    [`proxy: serializable get ${size}`]: proxy({ ...get, work: 'serializable-get' }, 'grpc-proxy', stored),
    [`gateway: get ${size}`]: proxy(get, 'gateway', stored),
    [`client: put ${size}`]: client({ ...put, total: countOf(data, 20_000, 1e8) }),
    [`client: compare, put and get ${size}`]: client({ ...put, work: 'txn', total: countOf(data, 20_000, 6e7) }),
  };
}

/** @type {(data: Data) => Record<string, Measure>} Each run fills two value files, so two are compressed. */
function sustainedRows(data) {
  const keys = Math.ceil(2 ** 27 / (data.valueBytes + 60));
  const load = data.valueBytes < 1000 ? filling({ ...data, keys }) : { ...data, keys, work: 'fill', total: keys };
  return { [`grpc: write 128 MiB in values of ${sizeOf(data)}`]: members(load) };
}

/** @type {(data: Data) => Record<string, Measure>} */
function readRows(data) {
  const amount = amountOf(data);
  const get = { ...data, work: 'get', total: 10_000 };
  const part = { ...data, rangeKeys: 500, clients: 2, total: Math.ceil(countOf(data, 200_000, 2e8) / 500) };
  const all = { ...part, clients: 1, total: Math.ceil(countOf(data, 200_000, 1e8) / data.keys) };
  return {
    [`grpc: get among ${amount}`]: members(get),
    [`grpc: serializable get among ${amount}`]: members({ ...get, work: 'serializable-get' }),
    [`grpc: 128 gets in a transaction among ${amount}`]: members({ ...get, work: 'wide-get', total: 400 }),
    [`grpc: pages of 500 among ${amount}`]: members({ ...part, work: 'page' }),
    [`grpc: compare 500 values among ${amount}`]: members({ ...part, work: 'compare-range' }),
    [`grpc: list ${amount}`]: members({ ...all, work: 'list' }),
    [`grpc: stream ${amount}`]: members({ ...all, work: 'list-streamed' }),
    [`grpc: list the names of ${amount}`]: members({ ...all, work: 'list-keys' }),
    [`grpc: count ${amount}`]: members({ ...all, work: 'count', total: 20 * all.total }),
    [`grpc: the last 500 of ${amount}`]: members({ ...all, work: 'list-last' }),
    [`grpc: the newest 500 of ${amount}`]: members({ ...all, work: 'list-newest' }),
    [`grpc: sort ${amount} by value`]: members({ ...all, work: 'list-by-value' }),
    [`grpc: filter ${amount} by revision`]: members({ ...all, work: 'list-filtered' }),
    [`grpc: replay ${amount}`]: members({ ...all, work: 'replay' }),
    [`json: list ${amount}`]: members({
      ...http(data, `POST /v3/kv/range {${jsonRange(data)}}`, all.total),
      clients: 1,
    }),
    [`proxy: pages of 500 among ${amount}`]: proxy({ ...part, work: 'page' }),
    [`proxy: list ${amount}`]: proxy({ ...all, work: 'list' }),
    [`proxy: replay ${amount}`]: proxy({ ...all, work: 'replay' }),
    [`client: get among ${amount}`]: client({ ...get, total: 30_000 }),
    [`client: list ${amount}`]: client({ ...all, work: 'list' }),
    [`client: replay ${amount}`]: client({ ...all, work: 'replay' }),
  };
}

/** @type {(data: Data) => Record<string, Measure>} */
function httpRows(data) {
  const watch = `POST /v3/watch {"create_request":{${jsonRange(data)},"start_revision":1}}`;
  const compare = '"compare":[{"key":"{key64}","target":"VERSION","result":"GREATER","version":0}]';
  const txn = `POST /v3/kv/txn {${compare},"success":[{"request_range":{"key":"{key64}"}}]}`;
  return {
    [`json: replay ${amountOf(data)}`]: members({ ...http(data, watch, 5), clients: 1, events: data.keys }),
    'json: compare and get': members(http(data, txn, 3000)),
    'json: grant a lease': members(http({}, 'POST /v3/lease/grant {"TTL":3600}', 3000)),
    'json: status': members(http({}, 'POST /v3/maintenance/status {}', 3000)),
    'http: /metrics': members(http({}, 'GET /metrics', 200)),
    'http: /health': members(http({}, 'GET /health', 5000)),
    'http: /readyz': members(http({}, 'GET /readyz', 5000)),
    'http: /version': members(http({}, 'GET /version', 10_000)),
  };
}

/** @type {() => Record<string, Measure>} */
const startRows = () => ({
  'start: etcdctl get': ctlStart('get absent'),
  'start: etcdctl endpoint status': ctlStart('endpoint status'),
  'start: a member with little data': restart('SIGTERM'),
});

/** @type {(few: Data) => Record<string, Measure>} */
function deleteRows(few) {
  const data = { ...few, prefix: '/deleted/', keys: 3 * few.keys };
  const stored = { before: filling(data) };
  return {
    [`grpc: 128 puts of ${sizeOf(data)} in a transaction`]: members(filling(data)),
    'grpc: nested transactions': members({ ...data, work: 'nested-txn', total: 3000 }),
    'grpc: delete a key': members({ ...data, work: 'delete', total: 8000 }, stored),
    'grpc: delete 1000 keys': members({ ...data, work: 'delete-range', total: Math.floor(data.keys / 1000) }, stored),
  };
}

/** @type {(few: Data, draw: Draw) => Record<string, Measure>} */
function watchRows(few, draw) {
  const open = { prefix: '/opened/', keys: 10_000, work: 'open-watch', total: 10_000 };
  const overwritten = { ...few, prefix: '/overwritten/', work: 'replay-previous', clients: 1, total: 5 };
  const fanOuts = [1, draw(50, 500)].map((watchers) => {
    const keys = Math.ceil(10_000 / (watchers + 10));
    const load = { ...few, prefix: '/watched/', work: 'fan-out', watchers, keys, clients: 4, total: 4 };
    return {
      [`grpc: events for ${watchers} watchers`]: members(load),
      [`proxy: events for ${watchers} watchers`]: proxy(load),
    };
  });
  return {
    'grpc: open a watch': members(open),
    'proxy: open a watch': proxy({ ...open, total: 2000 }),
    'client: open a watch': client(open),
    'grpc: replay with previous values': members(overwritten, { before: filling(overwritten) }),
    ...merged(fanOuts),
  };
}

/** @type {(few: Data, draw: Draw) => Record<string, Measure>} */
function leaseRows({ valueBytes }, draw) {
  const tables = [1, draw(5000, 15_000)].map((rangeKeys) => {
    const keys = rangeKeys === 1 ? 4000 : 5;
    const grant = { prefix: '/leased/', valueBytes, rangeKeys, keys, work: 'grant', total: keys };
    const revoke = { ...grant, work: 'revoke' };
    const granted = { before: grant, after: revoke };
    const lease = `a lease of ${rangeKeys} keys`;
    return {
      [`grpc: grant ${lease}`]: members(grant, { after: revoke }),
      [`grpc: revoke ${lease}`]: members(revoke, { before: grant }),
      [`grpc: describe ${lease}`]: members({ ...grant, work: 'time-to-live', total: Math.max(keys, 100) }, granted),
      ...(rangeKeys === 1 && {
        'grpc: renew a lease': members({ ...grant, work: 'renew' }, granted),
        'proxy: renew a lease': proxy({ ...grant, work: 'renew', clients: 400 }, 'grpc-proxy', granted),
        [`grpc: list ${keys} leases`]: members({ ...grant, work: 'leases', total: 200 }, granted),
      }),
    };
  });
  const expire = { prefix: '/expiring/', valueBytes, work: 'expire', clients: 1000, total: 1000 };
  return { ...merged(tables), 'grpc: let a lease expire': members(expire) };
}

/** @type {(few: Data) => Record<string, Measure>} */
function serviceRows({ valueBytes }) {
  const contended = { prefix: '/contended/', keys: 4, total: 600 };
  const own = { prefix: '/own/', keys: 1e6, valueBytes, total: 5000 };
  return {
    'grpc: the lock service': members({ ...contended, work: 'lock-service' }),
    'grpc: the election service': members({ ...contended, work: 'election-service' }),
    'grpc: status': members({ work: 'status', total: 1000 }),
    'grpc: list the members': members({ work: 'members', total: 10_000 }),
    'grpc: list the alarms': members({ work: 'alarms', total: 8000 }),
    'grpc: connect': members({ work: 'connect', total: 1000 }),
    'client: lock': client({ ...own, work: 'lock', clients: 1, total: 3000 }),
    'client: queue': client({ ...own, work: 'queue' }),
    'client: stm': client({ ...own, work: 'stm', total: 10_000 }),
  };
}

/** @type {(data: Data) => Record<string, Measure>} */
function toolRows(data) {
  const amount = amountOf(data);
  const formats = ['', ' --keys-only', ' --hex', ' -w json', ' -w protobuf', ' -w fields'];
  // A part of the keys, because Go takes long to print fields.
  const part = { ...data, keys: Math.min(200_000, Math.ceil(6e7 / data.valueBytes)) };
  const get = `get ${data.prefix} ${data.prefix}${String(part.keys).padStart(9, '0')}`;
  return {
    ...Object.fromEntries(formats.map((flags) => [`etcdctl: get${flags} of ${amountOf(part)}`, ctl(get + flags)])),
    [`etcdctl: snapshot save of ${amount}`]: ctl('snapshot save NEW'),
    [`etcdutl: snapshot status of ${amount}`]: utl('snapshot status SNAPSHOT'),
    [`etcdutl: snapshot restore of ${amount}`]: utl('snapshot restore SNAPSHOT --data-dir NEW'),
    [`etcdutl: hashkv of ${amount}`]: utl('hashkv SNAPSHOT'),
  };
}

/** @type {(data: Data) => Record<string, Measure>} The last rows change the data. */
function maintenanceRows(data) {
  const [amount, once] = [amountOf(data), { ...data, total: 1 }];
  const overwritten = { before: { ...filling(data), total: Math.ceil(data.keys / 512) } };
  return {
    [`grpc: hash ${amount}`]: members({ ...once, work: 'hash' }),
    [`grpc: hashkv of ${amount}`]: members({ ...once, work: 'hash-kv' }),
    [`grpc: snapshot of ${amount}`]: members({ ...once, work: 'snapshot' }),
    [`start: a member with ${amount}`]: restart('SIGTERM'),
    [`grpc: compact ${amount}, a quarter overwritten`]: members({ ...once, work: 'compact' }, overwritten),
    [`grpc: defragment ${amount}`]: members({ ...once, work: 'defragment' }),
  };
}

/** @type {(data: Data) => Record<string, Measure>} */
function v2Rows(data) {
  const [size, total] = [sizeOf(data), countOf(data, 4000)];
  const put = http(data, 'PUT /v2/keys{key} value={value}', total);
  const stored = { before: { ...put, total: data.keys } };
  const list = `GET /v2/keys${data.prefix}?recursive=true&sorted=true`;
  return {
    [`v2: put ${size}`]: members(put),
    [`v2: put ${size} with a TTL`]: members(http(data, 'PUT /v2/keys{key} value={value}&ttl=3600', total)),
    [`v2: replace ${size}`]: members(http(data, 'PUT /v2/keys{key}?prevExist=true value={value}', total), stored),
    [`v2: get ${size}`]: members(http(data, 'GET /v2/keys{key}', 2 * total), stored),
    [`v2: quorum get ${size}`]: members(http(data, 'GET /v2/keys{key}?quorum=true', total), stored),
    [`v2: list ${amountOf(data)}`]: members(http(data, list, Math.ceil(countOf(data, 2e5, 1e8) / data.keys)), stored),
    [`v2: delete ${size}`]: members(http(data, 'DELETE /v2/keys{key}', data.keys), stored),
  };
}
