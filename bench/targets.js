/**
 * The measured workloads and their goals. `atLeast` and `atMost` are multiples of Go etcd's figure.
 *
 * `go` is the generator on Go's clientv3 (tests/go/load). It uses about as much CPU as a server does, so it shows what
 * most users would see on a single machine. `own` is the generator on our own client (bench/load). It uses a quarter of
 * that, which leaves more CPU for the server.
 */
export const targets = [
  {
    name: 'put, 1,000 clients on 100 connections',
    load: { work: 'put', clients: 1000, connections: 100 },
    wishes: {
      go: { rate: { atLeast: 1.5 }, p99Ms: { atMost: 0.8 }, serverCpuMicrosPerOperation: { atMost: 0.5 } },
      own: { rate: { atLeast: 2 } },
    },
  },
  {
    name: 'put, 100 clients on 10 connections',
    load: { work: 'put', clients: 100, connections: 10 },
    wishes: {
      go: { rate: { atLeast: 1.5 }, serverCpuMicrosPerOperation: { atMost: 0.5 } },
      own: { rate: { atLeast: 2 } },
    },
  },
  {
    name: 'put, 1 client',
    load: { work: 'put', clients: 1, connections: 1 },
    wishes: { go: { rate: { atLeast: 0.95 } }, own: { rate: { atLeast: 1 } } },
  },
  {
    name: 'linearizable get, 100 clients on 10',
    fill: 100_000,
    load: { work: 'get', clients: 100, connections: 10 },
    wishes: {
      go: { rate: { atLeast: 1.3 }, serverCpuMicrosPerOperation: { atMost: 0.55 } },
      own: { rate: { atLeast: 2 } },
    },
  },
  {
    name: 'txn (compare, put, get), 100 clients on 10',
    fill: 100_000,
    load: { work: 'txn', clients: 100, connections: 10 },
    wishes: { go: { rate: { atLeast: 1.3 } }, own: { rate: { atLeast: 1.7 } } },
  },
  {
    name: 'watch, 1,000 watchers on 10 connections',
    load: { work: 'watch', clients: 1000, connections: 10 },
    wishes: { go: { p99Ms: { atMost: 1 } } },
  },
  {
    name: 'range of 1,000 keys, 50 clients',
    load: { work: 'range', clients: 50, connections: 10 },
    wishes: { go: { rate: { atLeast: 1.5 } }, own: { rate: { atLeast: 1.5 } } },
  },
  {
    name: '1,000,000 puts over 100,000 keys',
    once: true,
    load: { work: 'fill', clients: 200, connections: 20, total: 1_000_000 },
    wishes: { own: { serverRssMiB: { atMost: 1.5 } } },
  },
];

/** The JSON gateway, over one HTTP/1.1 connection for each client. */
export const gatewayTargets = [
  {
    name: 'put through the gateway, 100 clients',
    load: { work: 'put', clients: 100 },
    wishes: { json: { rate: { atLeast: 3 } } },
  },
  {
    name: 'linearizable get through the gateway, 100',
    fill: 100_000,
    load: { work: 'get', clients: 100 },
    wishes: { json: { rate: { atLeast: 3 } } },
  },
];

/** The v2 API, beside an etcd 3.4. */
export const v2Targets = [
  {
    name: 'set through the v2 API, 100 clients',
    load: { work: 'v2-put', clients: 100 },
    wishes: { json: { rate: { atLeast: 2 } } },
  },
  {
    name: '3 members, v2 set to leader, 100 clients',
    members: 3,
    to: 'leader',
    load: { work: 'v2-put', clients: 100 },
    wishes: { json: { rate: { atLeast: 2 } } },
  },
  {
    name: 'get through the v2 API, 100 clients',
    load: { work: 'v2-get', clients: 100, keys: 1000 },
    wishes: { json: { rate: { atLeast: 2 } } },
  },
  {
    name: 'quorum get through the v2 API, 100 clients',
    load: { work: 'v2-quorum-get', clients: 100, keys: 1000 },
    wishes: { json: { rate: { atLeast: 2 } } },
  },
];

/**
 * Clusters of three members on one machine. Gets are linearizable. `to` selects whether only the leader gets requests,
 * or all members in turn, which is the default of etcd's own benchmark.
 */
export const clusterTargets = [
  {
    name: '3 members, put to leader, 1,000 on 100',
    members: 3,
    to: 'leader',
    load: { work: 'put', clients: 1000, connections: 100 },
    wishes: clusterPutWishes(),
  },
  {
    name: '3 members, put to all, 1,000 on 100',
    members: 3,
    to: 'all',
    load: { work: 'put', clients: 1000, connections: 100 },
    wishes: clusterPutWishes(),
  },
  {
    name: '3 members, get from leader, 100 on 10',
    members: 3,
    to: 'leader',
    fill: 100_000,
    load: { work: 'get', clients: 100, connections: 10 },
    wishes: { go: { rate: { atLeast: 1.6 } }, own: {} },
  },
  {
    name: '3 members, get from all, 100 on 10',
    members: 3,
    to: 'all',
    fill: 100_000,
    load: { work: 'get', clients: 100, connections: 10 },
    wishes: { go: { rate: { atLeast: 1.6 } }, own: {} },
  },
];

function clusterPutWishes() {
  return {
    go: { rate: { atLeast: 2 }, p99Ms: { atMost: 0.7 }, serverCpuMicrosPerOperation: { atMost: 0.5 } },
    own: {},
  };
}
