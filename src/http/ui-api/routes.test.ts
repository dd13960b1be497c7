// Proves: the endpoints below /quorate/ show each user what it may see, all members from any of them, and nothing to a
// web page that a user did not mean to ask.

import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { LocalLogins } from '../../auth/local-logins.js';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import { runTasks } from '../../base/fixtures/run-tasks.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { TaskQueue } from '../../base/tasks/task-queue.js';
import { parseSamples } from '../../diagnosis/vitals.js';
import { Permission_Type as Type } from '../../gen/authpb/auth_pb.js';
import { Auth, KV, Lease } from '../../gen/etcdserverpb/rpc_pb.js';
import { Renewers } from '../../lease/renewers.js';
import { hashKvPath } from '../../member/peers/peer-hashes.js';
import { HashCheck } from '../../repair/hashes/hash-check.js';
import { kvHasher } from '../../repair/hashes/kv-hasher.js';
import { Meter } from '../../rpc/clients/meter.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { ask } from '../fixtures/value-exchange.js';
import { hashKvHandler } from '../hash-kv-peers.js';
import type { HttpRequest } from '../message.js';
import { bufferedRoutes, router } from '../router.js';
import { peerViewRoutes, viewRoutes } from './routes.js';
import { SlowRequests } from './slow-requests.js';
import type { ClusterEvent, DiskUsage, Follower, KeyChange, KeyHistory, View } from './views.js';
import { VitalsReader } from './vitals-reader.js';

const rules = { cors: ['*'], hostWhitelist: ['*'] };

/** Servers whose members answer each other, and a function that asks one of them. */
function served(count: number) {
  const taskQueue = new TaskQueue();
  const servers = new MemoryServers(count);
  const localLoginsOf: LocalLogins[] = [];
  const routes = new Map(
    servers.members.map(({ id, assembled, server }) => {
      const { recorder } = server;
      const hashing = kvHasher(assembled.store, taskQueue, () => servers.nowMs);
      const comparison = new HashCheck({ ...assembled, hashing }, 0);
      const hashes = hashKvHandler({ clusterId: assembled.member.clusterId, hashing, log: assembled.log });
      const slowRequests = new SlowRequests(() => servers.nowMs);
      slowRequests.add({ operation: 'put', details: [['key', 'a']], tookMs: 120, steps: [] });
      const settings = [{ flag: 'name', value: `m${id}`, origin: '--name', about: '' }];
      const vitalsReader = new VitalsReader(() => parseSamples(`process_cpu_seconds_total ${servers.nowMs / 4000}`));
      const logins = {
        store: assembled.auth,
        lifetimeMs: 300_000,
        nowMs: () => servers.nowMs,
        random: () => Number(id),
      };
      const localLogins = new LocalLogins(logins);
      localLoginsOf.push(localLogins);
      const instruments = {
        recorder,
        comparison,
        slowRequests,
        settings,
        taskQueue,
        vitalsReader,
        localLogins,
        connections: servers.member(Number(id)).server.services.connections,
        mover: servers.member(Number(id)).server.services.mover,
        renewers: new Renewers(assembled.leases, () => 0),
        meter: new Meter(assembled.guard, 0),
      };
      const all = [
        ...viewRoutes(assembled, instruments, rules),
        ...peerViewRoutes(assembled, instruments),
        [hashKvPath, hashes] as const,
      ];
      return [id, router(bufferedRoutes(all))] as const;
    }),
  );
  const serveOf = (id: bigint) => {
    const serve = [...routes].find(([each]) => each === id)?.[1];
    if (serve === undefined) throw new Error(`there is no member ${id}`);
    return serve;
  };
  servers.handlePeer = ({ id }, { path, method, headers, body: sent }, respond) => {
    const token = headers.Authorization === undefined ? {} : { authorization: headers.Authorization };
    ask(serveOf(id), requestOf(path, { method, headers: token, body: sent }), ({ status, body }) =>
      respond({ status, body: typeof body === 'string' ? utf8(body) : body }),
    );
  };
  for (const { assembled } of servers.members)
    for (const { id } of servers.members) connect(servers, assembled.member.memberId, id);
  const get = (number: number, target: string, change: Partial<HttpRequest> = {}) => {
    let found: { status: number; body: string; json(): ReturnType<typeof JSON.parse> } | undefined;
    ask(serveOf(BigInt(number)), requestOf(target, change), ({ status, body }) => {
      const shown = typeof body === 'string' ? body : text(body);
      found = { status, body: shown, json: () => JSON.parse(shown) };
    });
    servers.until(() => {
      runTasks(taskQueue, servers.nowMs);
      return found !== undefined;
    }, target);
    return found as NonNullable<typeof found>;
  };
  return { servers, get, localLoginsOf, serveOf };
}

function connect(servers: MemoryServers, from: bigint, to: bigint): void {
  const member = servers.members.find(({ id }) => id === from);
  const peer = servers.members.find(({ id }) => id === to);
  if (peer !== undefined) member?.activeSince.set(peer.id, 0);
}

function requestOf(target: string, change: Partial<HttpRequest> = {}): HttpRequest {
  const [path = '', query = ''] = target.split('?');
  return { method: 'GET', path, query, host: '127.0.0.1:2379', headers: {}, body: noBytes, secure: false, ...change };
}

type Row = {
  readonly name: string;
  readonly state: string;
  readonly view: {
    readonly seconds: Record<string, number[]>;
    readonly followers: { readonly id: string; readonly match: number | null }[];
  } | null;
};

test('any member shows all, with what each of them measured', () => {
  const { servers, get } = served(3);
  // The commits of the start must be out of the two seconds that are shown.
  servers.pass(2000);
  servers.request(1, KV.method.put, { key: utf8('a'), value: utf8('b') });
  servers.pass(1500);
  const found = get(2, '/quorate/cluster?seconds=2&minutes=0').json();
  equal(found.hasUsers, false);
  deepEqual(
    found.members.map(({ state, view }: Row) => [state, view?.seconds.writes?.length]),
    [
      ['answers', 2],
      ['answers', 2],
      ['answers', 2],
    ],
  );
  const written = found.members.flatMap(({ view }: Row) => view?.seconds.writes ?? []);
  equal(
    written.filter((rate: number) => rate > 0).length,
    1,
    'the member that got the request counts it, in one second',
  );
  const commits = found.members.flatMap(({ view }: Row) => view?.seconds.commitP50 ?? []);
  equal(commits.filter((ms: number | null) => ms !== null).length, 1, 'the leader measures the commit');
});

test('pages that ask at about the same time share one answer', () => {
  const { servers, get } = served(1);
  const revision = () => get(1, '/quorate/cluster?seconds=1').json().members[0].view.revision;
  const before = revision();
  servers.request(1, KV.method.put, { key: utf8('a') });
  equal(revision(), before);
  servers.pass(400);
  equal(revision(), before + 1);
});

test('the last hour has a row for each six seconds', () => {
  const { servers, get } = served(1);
  const long = () => get(1, '/quorate/cluster?period=6').json().members[0].view.long;
  servers.pass(7000);
  const before = long();
  servers.request(1, KV.method.put, { key: utf8('a'), value: utf8('b') });
  servers.pass(12_000);
  const { last, revision, writes } = long();
  equal(last - before.last, 2);
  equal(revision.at(-1), servers.member(1).assembled.store.revision);
  const written = writes.slice(-2).reduce((sum: number, rate: number) => sum + rate * 6, 0);
  equal(Math.abs(written - 1) < 0.1, true, `${written} writes`);
  equal(get(1, '/quorate/cluster').json().members[0].view.long, undefined);
});

test('what a new leader does not know of a silent follower is not told', () => {
  const { servers, get } = served(3);
  servers.request(1, KV.method.put, { key: utf8('a'), value: utf8('b') });
  const followers = () =>
    get(1, '/quorate/cluster')
      .json()
      .members.flatMap(({ view }: Row) => view?.followers ?? []);
  equal(
    followers().every(({ match: last }: { match: number | null }) => last !== null),
    true,
  );
  const old = servers.untilLeader();
  servers.isolate(Number(old.id));
  servers.pass(5000);
  const queried = old.id === 1n ? 2 : 1;
  const all = get(queried, '/quorate/cluster')
    .json()
    .members.flatMap(({ view }: Row) => view?.followers ?? []);
  deepEqual(
    all.filter(({ match: last }: { match: number | null }) => last === null).map(({ id }: { id: string }) => id),
    [String(old.id)],
  );
});

test('a connected follower is active at every moment, although each quorum check resets its flag in Raft', () => {
  const { servers, get } = served(3);
  const leader = servers.untilLeader();
  const [up, down] = servers.members.filter(({ id }) => id !== leader.id).map(({ id }) => id);
  connect(servers, leader.id, up as bigint);
  servers.isolate(Number(down));
  leader.activeSince.delete(down as typeof leader.id);
  const active = () =>
    get(Number(leader.id), '/quorate/cluster')
      .json()
      .members.flatMap(({ view }: { view: View | null }) => view?.followers ?? [])
      .flatMap(({ id, isActive }: Follower) => (isActive ? [id] : []));
  servers.pass(3000);
  deepEqual(active(), [String(up)]);
  // This is the moment after a quorum check, before the follower's next response.
  servers.isolate(Number(up));
  connect(servers, leader.id, up as bigint);
  while (leader.assembled.member.isLeader) {
    deepEqual(active(), [String(up)]);
    servers.pass(100);
  }
});

test('a member that is cut off is silent, and does not hold up the others', () => {
  const { servers, get } = served(3);
  servers.isolate(3);
  const { members } = get(1, '/quorate/cluster?seconds=1').json();
  deepEqual(
    members.map(({ state }: Row) => state),
    ['answers', 'answers', 'silent'],
  );
});

test('slow requests and the configuration of all members are for root alone', () => {
  const { servers, get } = served(2);
  const read = (path: string, as = {}) =>
    get(1, path, as)
      .json()
      .members.map((member: { told: unknown }) => member.told);
  const slow = { endedMs: read('/quorate/slow')[0][0].endedMs, operation: 'put', details: [['key', 'a']], tookMs: 120 };
  deepEqual(read('/quorate/slow')[0], [{ ...slow, steps: [] }]);
  deepEqual(
    read('/quorate/configuration').map((settings: { value: string }[]) => settings[0]?.value),
    ['m1', 'm2'],
  );
  servers.enableAuth('ada');
  const as = (name: string) => ({ headers: { authorization: servers.login(1, name) } });
  for (const path of ['/quorate/slow', '/quorate/configuration']) {
    equal(get(1, path).status, 401);
    equal(get(1, path, as('ada')).status, 403);
    deepEqual(read(path, as('root')).map(Array.isArray), [true, true]);
    const onPeerPort = path.replace('/quorate', '/quorate/member');
    deepEqual(
      [{}, as('ada'), as('root')].map((who) => get(2, onPeerPort, who).status),
      [401, 403, 200],
    );
    equal(get(1, path, { headers: { ...as('root').headers, 'sec-fetch-site': 'cross-site' } }).status, 403);
  }
});

test('members whose data differ are told apart by their hashes, at one revision', () => {
  const { servers, get } = served(3);
  for (const key of ['a', 'b', 'c']) servers.request(1, KV.method.put, { key: utf8(key), value: utf8('0') });
  servers.settle();
  const { store } = servers.member(2).assembled;
  const stored = store.values.get(store.revision, 0);
  stored?.set([1], stored.length - 1);
  let compared = null;
  for (; compared === null; servers.pass(500)) ({ compared } = get(1, '/quorate/cluster?seconds=1').json());
  equal(compared.revision, store.revision);
  const { 1: first, 2: second, 3: third } = compared.hashes;
  equal(first, third);
  notEqual(first, second);
});

test('a member without metrics, such as one of etcd, still counts as present', () => {
  const { servers, get } = served(2);
  servers.handlePeer = (_member, _request, respond) => respond({ status: 404, body: utf8('404 page not found\n') });
  const { members } = get(1, '/quorate/cluster?seconds=1').json();
  deepEqual(
    members.map(({ state, view }: Row) => [state, view === null]),
    [
      ['answers', false],
      ['withoutMetrics', true],
    ],
  );
});

test('users see only the keys that they may read', () => {
  const { servers, get } = served(1);
  for (const key of ['app/one', 'app/two', 'other/secret', 'secret'])
    servers.request(1, KV.method.put, { key: utf8(key), value: utf8('x') });
  servers.enableAuth('ada', 'bob');
  const root = servers.login(1, 'root');
  servers.request(1, Auth.method.roleAdd, { name: 'app' }, root);
  const perm = { key: utf8('app/'), rangeEnd: utf8('app0'), permType: Type.READ };
  servers.request(1, Auth.method.roleGrantPermission, { name: 'app', perm }, root);
  servers.request(1, Auth.method.userGrantRole, { user: 'ada', role: 'app' }, root);
  const as = (name: string) => ({ headers: { authorization: servers.login(1, name) } });
  const counts = (name: string) => {
    const { keys, entries } = get(1, '/quorate/keys', as(name)).json();
    return [
      keys,
      ...entries.map(({ key, keys: below }: { key: string; keys?: number }) => `${atob(key)} ${below ?? ''}`),
    ];
  };
  deepEqual(counts('root'), [4, 'app/ 2', 'other/ 1', 'secret ']);
  deepEqual(counts('ada'), [2, 'app/ 2']);
  deepEqual(counts('bob'), [0]);
  for (const path of ['/quorate/keys', '/quorate/cluster']) {
    deepEqual([get(1, path).status, get(1, path).body], [401, 'etcdserver: user name is empty\n']);
    equal(get(1, path, { headers: { authorization: 'invented' } }).status, 401);
    // A browser sends its certificate regardless of which page makes the request.
    equal(get(1, path, { commonName: 'root', secure: true }).status, 401);
  }
});

test('keys are found by a part of their names, or by a pattern, as they are or as they were', () => {
  const { servers, get } = served(1);
  for (const key of ['app/limits', 'app/other', 'job/limits']) servers.request(1, KV.method.put, { key: utf8(key) });
  const { revision } = servers.member(1).assembled.store;
  servers.request(1, KV.method.deleteRange, { key: utf8('app/'), rangeEnd: utf8('app0') });
  const found = (query: string) =>
    get(1, `/quorate/keys?${query}`)
      .json()
      .entries.map(({ key, keys }: { key: string; keys?: number }) => `${atob(key)} ${keys ?? ''}`.trim());
  deepEqual(found(''), ['job/ 1']);
  deepEqual(found(`revision=${revision}`), ['app/ 2', 'job/ 1']);
  deepEqual(found(`revision=${revision}&under=app/`), ['app/limits', 'app/other']);
  deepEqual(found('contains=limit'), ['job/limits']);
  deepEqual(found(`contains=limit&revision=${revision}`), ['app/limits', 'job/limits']);
  deepEqual(found(`contains=limit&under=app/&revision=${revision}`), ['app/limits']);
  deepEqual(found(`matches=%5E.%7B3%7D/o&revision=${revision}`), ['app/other']);
  const rejection = (query: string) => [get(1, `/quorate/keys?${query}`).status, get(1, `/quorate/keys?${query}`).body];
  deepEqual(rejection('matches=(a'), [400, 'invalid pattern: missing closing ): `(a`\n']);
  for (const future of ['99999', '99999999999999999999'])
    deepEqual(rejection(`revision=${future}`), [400, 'etcdserver: mvcc: required revision is a future revision\n']);
  for (const odd of ['-1', 'now', '1.5']) deepEqual(rejection(`revision=${odd}`), [400, 'revision is not a number\n']);
  for (const odd of ['-1', 'all', '1.5']) deepEqual(rejection(`limit=${odd}`), [400, 'limit is not a number\n']);
  servers.request(1, KV.method.compact, { revision: BigInt(revision + 1) });
  deepEqual(rejection(`revision=${revision}`), [400, 'etcdserver: mvcc: required revision has been compacted\n']);
});

test('keys of any bytes can be asked for', () => {
  const { servers, get } = served(1);
  servers.request(1, KV.method.put, { key: Uint8Array.of(0xff, 0x2f, 0x00), value: noBytes });
  const { entries } = get(1, '/quorate/keys?under=%FF%2f&limit=1').json();
  deepEqual(
    entries.map(({ key }: { key: string }) => key),
    [btoa('\xff/\0')],
  );
});

test('pages of other sites are refused, and so are names that are not of this cluster', () => {
  const { servers, get } = served(1);
  const status = (change: Partial<HttpRequest>) => get(1, '/quorate/keys', change).status;
  equal(status({ headers: { 'sec-fetch-site': 'cross-site' } }), 403);
  equal(status({ headers: { 'sec-fetch-site': 'same-site' } }), 403);
  equal(status({ headers: { origin: 'http://evil.example' } }), 403);
  equal(status({ headers: { origin: 'http://127.0.0.1:2379' } }), 200);
  // A proxy may have rewritten the host, so trust the browser's header.
  equal(status({ headers: { 'sec-fetch-site': 'same-origin', origin: 'https://etcd.example' } }), 200);
  for (const host of ['localhost:2379', '[::1]:2379', '10.0.0.1', 'etcd.localhost']) equal(status({ host }), 200, host);
  const rebound = get(1, '/quorate/keys', { host: 'evil.example:2379' });
  equal(rebound.status, 403);
  match(rebound.body, /evil\.example is not a known host name of this cluster/);
  equal(status({ host: 'etcd.example', secure: true }), 200, 'a certificate cannot be rebound');
  servers.enableAuth();
  const headers = { authorization: servers.login(1, 'root') };
  equal(status({ host: 'etcd.example', headers }), 200, 'a page of another name has no token');
});

test('the history of a key has all its puts and deletions that are kept, in pages', () => {
  forSeeds(5, (random) => {
    const { servers, get } = served(1);
    const { store } = servers.member(1).assembled;
    let expected: [revision: number, version: number][] = [];
    for (let step = 0; step < 400; step++) {
      const [, version = 0] = expected[0] ?? [];
      const deletes = version > 0 && random.oneIn(5);
      if (deletes) servers.request(1, KV.method.deleteRange, { key: utf8('a') });
      else servers.request(1, KV.method.put, { key: utf8('a') });
      expected.unshift([store.revision, deletes ? 0 : version + 1]);
      if (random.oneIn(2)) servers.request(1, KV.method.put, { key: utf8('b') });
      if (step !== 50) continue;
      servers.request(1, KV.method.compact, { revision: BigInt(store.revision) });
      expected = expected.slice(0, deletes ? 0 : 1);
    }
    const found: KeyChange[] = [];
    for (let next: number | undefined = 0; next !== undefined;) {
      const page: KeyHistory = get(1, `/quorate/history?key=a&limit=7&revision=${next}`).json();
      found.push(...page.changes);
      next = page.next;
    }
    deepEqual(
      found.map(({ revision, version }) => [revision, version]),
      expected,
    );
    deepEqual(get(1, '/quorate/history?key=never').json().changes, []);
    for (const query of ['', 'key=a&revision=2', 'key=a&revision=x'])
      equal(get(1, `/quorate/history?${query}`).status, 400);
  });
});

test('a lease with very many locks is not passed over in silence', () => {
  const { servers, get } = served(1);
  servers.request(1, Lease.method.leaseGrant, { ID: 1n, TTL: 9000n });
  for (let i = 0; i <= 500; i++) servers.request(1, KV.method.put, { key: utf8(`shards/${i}/1`), lease: 1n });
  const { locks, isAll } = get(1, '/quorate/locks').json();
  deepEqual([locks.length, isAll], [16, false]);
});

test('locks, queues and services are found among many leases, by those who may read them', () => {
  const { servers, get } = served(1);
  const put = (key: string, lease = 0n) => servers.request(1, KV.method.put, { key: utf8(key), lease });
  for (let id = 1n; id <= 2500n; id++) {
    servers.request(1, Lease.method.leaseGrant, { ID: id, TTL: 9000n });
    put(`nodes/worker/node-${id}`, id);
  }
  put('locks/nightly/9c4', 2500n);
  put('mail/taken/1');
  put('mail/worker/1', 7n);
  put('sessions/user:1', 8n);
  servers.request(1, KV.method.put, { key: utf8('pay/a:1'), value: utf8('{"Op":0,"Addr":"a:1"}'), lease: 8n });
  deepEqual(get(1, '/quorate/locks').json(), {
    locks: ['locks/nightly'],
    queues: ['mail'],
    services: ['pay'],
    isAll: true,
  });
  deepEqual(get(1, '/quorate/locks?limit=1').json(), { locks: [], queues: ['mail'], services: [], isAll: false });
  const { keys, storedBytes } = get(1, '/quorate/keys?under=nodes/').json().entries[0];
  deepEqual(get(1, '/quorate/size?under=nodes/').json(), { keys, storedBytes });
  servers.enableAuth('ada');
  const ada = { headers: { authorization: servers.login(1, 'ada') } };
  deepEqual(get(1, '/quorate/locks', ada).json(), { locks: [], queues: [], services: [], isAll: true });
  deepEqual(get(1, '/quorate/size', ada).json(), { keys: 0, storedBytes: 0 });
  equal(get(1, '/quorate/history?key=mail/taken/1', ada).status, 403);
  for (const path of ['locks', 'size', 'history?key=a', 'events']) equal(get(1, `/quorate/${path}`).status, 401);
});

test('compactions and new leaders are events', () => {
  const { servers, get } = served(3);
  const old = Number(servers.untilLeader().id);
  servers.pass(1500);
  for (const { server } of servers.members) server.recorder.events.newest.length = 0; // The founding of the cluster.
  servers.request(1, KV.method.put, { key: utf8('a') });
  servers.request(1, KV.method.compact, { revision: 2n });
  servers.pass(1500);
  servers.isolate(old);
  servers.pass(6000);
  const kinds = (member: number): string[] =>
    get(member, '/quorate/events')
      .json()
      .events.map(({ kind }: ClusterEvent) => kind);
  deepEqual(kinds(old), ['leaderless', 'compacted']);
  equal(kinds((old % 3) + 1)[0], 'leads');
});

test('each member tells its vitals, and the CPU that it has used since the question before', () => {
  const { servers, get } = served(2);
  const cores = () =>
    get(1, '/quorate/cluster')
      .json()
      .members.map(({ view }: { view: View }) => view.cpuCores);
  deepEqual(cores(), [null, null]);
  servers.pass(1000);
  deepEqual(cores(), [0.25, 0.25]);
});

test('a login without a quorum shows the cluster at its own member, and no keys', () => {
  const { servers, get, localLoginsOf } = served(2);
  servers.enableAuth('ada');
  servers.pass(500);
  servers.isolate(1);
  const as = (name: string) => ({ headers: { authorization: localLoginsOf[0]?.issue(name) } });
  const { user, isRoot, login } = get(1, '/quorate/cluster', as('ada')).json().access;
  deepEqual([user, isRoot, login], ['ada', false, 'local']);
  equal(get(1, '/quorate/cluster', as('root')).json().access.isRoot, true);
  equal(get(1, '/quorate/events', as('ada')).status, 200);
  for (const name of ['keys', 'size', 'history?key=a', 'locks', 'slow', 'configuration', 'member/slow'])
    equal(get(1, `/quorate/${name}`, as('root')).status, 401, name);
  equal(get(2, '/quorate/cluster', as('root')).status, 401);
});

test('a member that rebuilds its data is shown with its progress', () => {
  const { servers, get } = served(2);
  const repair = { phase: 'receiving', detail: 'from m1', receivedBytes: 5 };
  servers.handlePeer = (_, { path }, respond) =>
    respond(
      path === '/quorate/repair'
        ? { status: 200, body: utf8(JSON.stringify({ repair })) }
        : { status: 503, body: noBytes },
    );
  get(1, '/quorate/cluster');
  servers.pass(1000);
  const [, other] = get(1, '/quorate/cluster').json().members;
  deepEqual([other.state, other.repair], ['silent', repair]);
});

test('only 16 searches by regular expression are in progress at a time', () => {
  const { get, serveOf } = served(1);
  for (const pattern of ['a', '(', 'a']) {
    const statuses: number[] = [];
    for (let i = 0; i < 20; i++)
      ask(serveOf(1n), requestOf(`/quorate/keys?matches=${pattern}`, {}), ({ status }) => statuses.push(status));
    equal(get(1, '/quorate/keys?contains=a').status, 200);
    deepEqual(statuses, [...Array(4).fill(429), ...Array(16).fill(pattern === 'a' ? 200 : 400)]);
  }
});

test('sizes name a folder whose subfolders are many and small, unless a depth is given', () => {
  const { servers, get } = served(1);
  const put = (key: string, bytes: number) =>
    servers.request(1, KV.method.put, { key: utf8(key), value: new Uint8Array(bytes) });
  for (let i = 0; i < 100; i++) put(`sessions/u${i}/token`, 1000);
  put('sessions/shared/a', 30_000);
  put('app/carts/a', 20_000);
  put('app/mail', 10_000);
  const rowsOf = (query: string) => {
    const { prefixes, others, total }: DiskUsage = get(1, `/quorate/du?limit=5${query}`).json();
    return [...prefixes.map(({ prefix, keys }) => `${prefix} ${keys}`), others.keys, total.keys];
  };
  deepEqual(rowsOf(''), ['sessions/ 100', 'sessions/shared/ 1', 'app/carts/ 1', 'app/ 1', 0, 103]);
  deepEqual(rowsOf('&depth=2').slice(-2), [98, 103]);
});
