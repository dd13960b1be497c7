// @ts-check
/**
 * What the report measures. Every scenario runs on etcd and on Quorate, with Go's client.
 *
 * @typedef {object} Load The flags of `tests/go/load`.
 * @property {'put' | 'get' | 'range' | 'watch' | 'fill' | 'connect' | 'kubernetes' | 'node-leases' | 'list-pods'} work
 * @property {'json' | 'v2'} [system] An HTTP API instead of gRPC. Only etcd 3.4 has v2.
 * @property {number} [pace] Operations a second. Latency then counts from when each was due.
 * @property {string} [interval] Between Kubernetes' lists and compactions.
 * @property {number} [watchers] Of each kind of Kubernetes object.
 * @property {number} clients
 * @property {number} connections
 * @property {number} [valueBytes]
 * @property {keyof typeof valueKinds} [values] By default, they are phrases between random IDs, whose matches are long.
 * @property {number} [keys]
 * @property {number} [total] The number of operations to measure, instead of a time. There is no timed warm-up then.
 * @property {number} [history] Puts compact after each this many revisions, and keep as many.
 * @property {true} [balanced] Every client has all endpoints, and takes them in turn.
 * @property {number} [writesPerSecond] Puts of 3 KB beside the measured work.
 *
 * @typedef {object} Scenario
 * @property {string} id
 * @property {string} title
 * @property {1 | 3} members
 * @property {Load} [load] Without one, `tool`, `apiServer` or `start`, the members are idle.
 * @property {readonly string[]} [tool] The arguments of etcd's own `benchmark` program, which makes the load instead.
 * @property {string} [apiServer] Selects one of the benchmarks in `bench/apiserver`, which makes the load instead.
 * @property {'restart' | 'login' | 'version'} [start] Measures how a program starts.
 * @property {true} [thenJoin] Measures a new member that joins after the load, and then the first member's disk.
 * @property {true} [thenCompact] Also measures two compactions after the load.
 * @property {true} [untilIdle] Measures the CPU time of `load.total` operations and of all the work that follows them.
 * @property {number} [secondsMin] So that the measurement includes what happens at intervals.
 * @property {number} [warmupSecondsMin]
 * @property {number} [warmupTotal] The number of operations before those of `load.total`.
 * @property {{ warmup: number, measured: number }} [files] How many value files the puts fill, instead of a time. Only full
 *   files are compressed, once the next is a quarter full, so the warm-up should end far from that point.
 * @property {true} [atFollower] The first connection goes to a follower instead of the leader.
 * @property {true} [busy] After the warm-up, four busy loops share the cores.
 * @property {'password' | 'certificate'} [secured] How clients identify themselves over TLS. Peers use mutual TLS.
 * @property {true} [cloud] A sync takes 1 ms, and so does a round trip between any two processes.
 * @property {true} [rivals] ZooKeeper and Consul run it too.
 */

/** @type {Load} */
const put3k = { work: 'put', clients: 50, connections: 5, valueBytes: 3072 };
/** @type {Load} */
const onePut = { work: 'put', clients: 1, connections: 1 };
/** @type {Load} */
const manyPuts = { work: 'put', clients: 1000, connections: 100 };
/** @type {Load} */
const gets = { work: 'get', clients: 100, connections: 10, keys: 10_000 };
/** @type {Load} */
const watches = { work: 'watch', clients: 1000, connections: 10 };
/** @type {Load} */
const kubernetes = { work: 'kubernetes', clients: 300, connections: 3, keys: 2000, pace: 500 };
/** @type {Load} */
const nodeLeases = {
  work: 'node-leases',
  clients: 1000,
  connections: 3,
  keys: 130_000,
  pace: 13_000,
  interval: '1m',
  watchers: 1,
};
const beside = { writesPerSecond: 500 };
/** Few requests take long to warm a server up. */
const slow = { warmupSecondsMin: 12 };
/** V8 shrinks its heap after half a minute. */
const settled = { warmupSecondsMin: 35 };
const balanced = /** @type {const} */ ({ balanced: true });
const crowd = ['--conns=100', '--clients=1000'];

/** @type {(id: string, load: Load) => Scenario} */
const onRequest = (id, load) => ({ id, members: id.startsWith('3') ? 3 : 1, title: id, load });

/** What a put costs depends on how its value compresses, so the steady loads run with each of these too. */
const valueKinds = {
  objects: 'recorded Kubernetes objects',
  text: 'text with short matches',
  random: 'random bytes',
};

/** @type {(scenario: Scenario & { load: Load }) => Scenario[]} */
const withEachValueKind = (scenario) => [
  scenario,
  .../** @type {(keyof typeof valueKinds)[]} */ (Object.keys(valueKinds)).map((values) => {
    const { id, title, load, rivals: _, ...rest } = scenario;
    return { ...rest, id: `${id}-${values}`, title: `${title}: ${valueKinds[values]}`, load: { ...load, values } };
  }),
];

/** @type {readonly Scenario[]} */
export const scenarios = [
  ...withEachValueKind({
    id: '3-put-3k',
    members: 3,
    title: 'put 3 KB, 50 clients',
    files: { warmup: 1.75, measured: 3 },
    load: put3k,
    rivals: true,
  }),
  { id: '3-put-3k-busy', members: 3, title: 'put 3 KB, beside four busy loops', load: put3k, busy: true },
  {
    id: '3-put-one',
    members: 3,
    title: 'put 256 B, one client at the leader',
    load: onePut,
    ...slow,
  },
  {
    id: '3-put-follower',
    members: 3,
    title: 'put 256 B, one client at a follower',
    load: onePut,
    ...slow,
    atFollower: true,
  },
  {
    id: '3-put-many',
    members: 3,
    title: 'put 256 B, 1,000 clients',
    files: { warmup: 0.5, measured: 1 },
    load: manyPuts,
  },
  { id: '3-get', members: 3, title: 'linearizable get, 100 clients', load: gets, rivals: true },
  { id: '3-get-writes', members: 3, title: 'linearizable get beside writes', load: { ...gets, ...beside } },
  ...withEachValueKind({
    id: '3-kubernetes',
    members: 3,
    title: '500 Kubernetes writes a second',
    load: kubernetes,
    warmupSecondsMin: 25,
    secondsMin: 20,
  }),
  {
    id: '3-secured',
    members: 3,
    title: 'put 3 KB, with TLS and a user',
    files: { warmup: 1.75, measured: 3 },
    load: put3k,
    secured: 'password',
  },
  {
    id: '3-certificates',
    members: 3,
    title: 'put 3 KB of Kubernetes objects, with client certificates',
    files: { warmup: 1.75, measured: 3 },
    load: { ...put3k, values: 'objects' },
    secured: 'certificate',
  },
  { id: '3-cloud', members: 3, title: 'put 3 KB, 1 ms disk and network', load: put3k, cloud: true },
  {
    id: '3-cloud-one',
    members: 3,
    title: 'put 256 B, one client, 1 ms disk and network',
    load: onePut,
    ...slow,
    cloud: true,
  },
  {
    id: '3-fresh-many',
    members: 3,
    title: '30,000 puts of 256 B, 1,000 clients, fresh',
    load: { ...manyPuts, ...balanced, total: 30_000 },
  },
  {
    id: '3-fresh-busy',
    members: 3,
    title: 'put 3 KB, beside four busy loops, after 9,000 puts',
    load: { ...put3k, ...balanced, total: 9000 },
    warmupTotal: 9000,
    busy: true,
  },
  {
    id: '3-fresh-one',
    members: 3,
    title: 'put 256 B, one client at all members, after 3,000 puts',
    load: { ...onePut, ...balanced, total: 3000 },
    warmupTotal: 3000,
  },
  {
    id: '3-tool-put',
    members: 3,
    title: "etcd's `benchmark put`, fresh",
    tool: [...crowd, 'put', '--key-size=8', '--sequential-keys', '--val-size=256', '--total=50000'],
  },
  {
    id: '3-tool-range',
    members: 3,
    title: "etcd's `benchmark range`, fresh",
    tool: [...crowd, 'range', 'key', '--consistency=l', '--total=80000'],
  },
  { id: '3-idle', members: 3, title: 'idle', ...settled },
  {
    id: '1-put-3k',
    members: 1,
    title: 'put 3 KB, 50 clients',
    files: { warmup: 1.75, measured: 4 },
    load: put3k,
    rivals: true,
  },
  { id: '1-put-3k-busy', members: 1, title: 'put 3 KB, beside four busy loops', load: put3k, busy: true },
  { id: '1-put-3k-fresh', members: 1, title: '20,000 puts of 3 KB, fresh', load: { ...put3k, total: 20_000 } },
  ...withEachValueKind({
    id: '1-put-100k',
    members: 1,
    title: 'put 100 KB, 50 clients',
    files: { warmup: 3.75, measured: 15 },
    load: { ...put3k, valueBytes: 102_400 },
  }),
  { id: '1-put-one', members: 1, title: 'put 256 B, one client', load: onePut, ...slow, rivals: true },
  {
    id: '1-put-many',
    members: 1,
    title: 'put 256 B, 1,000 clients',
    files: { warmup: 0.5, measured: 1 },
    load: manyPuts,
  },
  { id: '1-get', members: 1, title: 'linearizable get, 100 clients', load: gets, rivals: true },
  {
    id: '1-range-writes',
    members: 1,
    title: 'range of 1,000 keys beside writes',
    load: { work: 'range', clients: 50, connections: 10, ...beside },
  },
  {
    id: '1-list',
    members: 1,
    title: 'list 100,000 keys of 3 KB in pages, beside writes',
    load: {
      work: 'list-pods',
      clients: 1,
      connections: 1,
      keys: 100_000,
      valueBytes: 3072,
      total: 3,
      writesPerSecond: 100,
    },
    thenCompact: true,
  },
  { id: '1-watch', members: 1, title: '1,000 watchers: put to event', load: watches },
  { id: '1-watch-writes', members: 1, title: '1,000 watchers beside writes', load: { ...watches, ...beside } },
  {
    id: '1-apiserver-write',
    members: 1,
    title: "Kubernetes' write benchmark",
    apiServer: 'Write/DeleteCreate//None',
  },
  {
    id: '1-apiserver-list',
    members: 1,
    title: "Kubernetes' list benchmark, in objects",
    apiServer: 'List/RV=$/Cluster/Paginate=1000',
  },
  {
    id: '1-overwrites',
    members: 1,
    title: '120,000 overwrites of 3 KB, fresh',
    load: { ...put3k, keys: 10_000, history: 20_000, total: 120_000 },
    untilIdle: true,
  },
  {
    id: '1-connect',
    members: 1,
    title: '800 clients connect over TLS, fresh',
    load: { work: 'connect', clients: 800, connections: 800, total: 800 },
    secured: 'certificate',
    untilIdle: true,
  },
  { id: '1-idle', members: 1, title: 'idle', ...settled },
  { id: '1-restart', members: 1, title: 'restart with an empty database', start: 'restart' },
  { id: '1-login', members: 1, title: 'the first login after a restart', start: 'login' },
  { id: '1-version', members: 1, title: '`etcdctl version`', start: 'version' },
  {
    id: '1-join',
    members: 1,
    title: '1.2 GB in four revisions of each key',
    load: { ...put3k, work: 'fill', keys: 100_000, total: 400_000 },
    thenJoin: true,
  },
  onRequest('1-node-leases', nodeLeases),
  onRequest('3-node-leases', nodeLeases),
  onRequest('1-json-put', { ...gets, system: 'json', work: 'put' }),
  onRequest('1-json-get', { ...gets, system: 'json' }),
  onRequest('1-v2-put', { ...gets, system: 'v2', work: 'put' }),
  onRequest('1-v2-get', { ...gets, system: 'v2' }),
  onRequest('1-million', { ...manyPuts, work: 'fill', valueBytes: 1024, keys: 1e6, total: 1e6 }),
];

/**
 * The other scenarios run only if they are named. Many of them write too little to fill a value file, so their figures
 * leave out its compression.
 */
const reportedIds = [
  ...['3-put-3k', '3-put-one', '3-put-many', '3-get', '3-secured', '3-idle'],
  ...['1-put-3k', '1-put-100k', '1-list', '1-watch', '1-apiserver-list', '1-connect', '1-join'],
  ...['1-restart', '1-login', '1-version'],
];
export const reported = scenarios.filter(({ id }) => reportedIds.includes(id));

/**
 * The figures that the README quotes. A title replaces that of the scenario.
 *
 * @type {readonly { id: string, figure: keyof import('./measure.js').Figures, unit: string, title?: string }[]}
 */
export const headlines = [
  { id: '3-put-3k', figure: 'rate', unit: 'requests/s' },
  { id: '3-get', figure: 'rate', unit: 'requests/s' },
  { id: '1-list', figure: 'p50Ms', unit: 'ms' },
  { id: '1-put-100k', figure: 'rate', unit: 'requests/s' },
  { id: '3-idle', figure: 'memoryMiB', unit: 'MiB', title: 'resident memory of an idle member, one of three' },
  { id: '1-join', figure: 'historyMiB', unit: 'MiB', title: 'disk for 1.2 GB of values, with their history' },
];

/** Flags that select scenarios. The last one on the command line counts. */
export const selections = {
  short: '3-put-3k,3-get,1-put-3k,1-put-many,1-put-one,1-get,1-watch',
  quick: '1-put-3k,1-get',
  cluster: '3-put-3k,3-put-many,3-put-one,3-get',
  steady: ['3-put-3k', '1-put-100k', '3-kubernetes']
    .flatMap((id) => [id, ...Object.keys(valueKinds).map((kind) => `${id}-${kind}`)])
    .concat('3-certificates')
    .join(),
  secured: '3-secured',
  gateway: '1-json-put,1-json-get',
  v2: '1-v2-put,1-v2-get',
  million: '1-million',
};
