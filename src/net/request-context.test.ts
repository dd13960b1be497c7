// Proves: whatever its transport and whatever it has waited for, a request goes on only if its caller is still there and
// still permitted. A write that Raft has taken keeps its result.
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { performance } from 'node:perf_hooks';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { create, type DescMethod, toJsonString } from '@bufbuild/protobuf';
import type { Passwords } from '../auth/passwords.js';
import { utf8 } from '../base/bytes.js';
import { Auth, Cluster, KV, Maintenance } from '../gen/etcdserverpb/rpc_pb.js';
import type { AssembledMember } from '../server/assembly.js';
import { MemoryServers, TypedCall } from '../server/fixtures/memory-servers.js';
import { plainPasswords } from '../server/fixtures/plain-passwords.js';
import { Http1Server, http1Limits } from './http1/server.js';

const key = utf8('k');
const peerURLs = ['http://other:2380'];

/** A cluster in which `chief` has the role root, and sends requests to a follower. */
class Stage {
  readonly hashing: (() => void)[] = [];
  readonly servers: MemoryServers;
  readonly leader: number;
  readonly follower: number;
  readonly root: string;
  readonly chief: string;

  constructor(readonly t: TestContext) {
    const hash: Passwords['hash'] = (...args) =>
      args[1] === 'slow' ? this.hashing.push(() => plainPasswords.hash(...args)) : plainPasswords.hash(...args);
    const servers = new MemoryServers(3, { servesV2: true }, { ...plainPasswords, hash });
    t.mock.method(performance, 'now', () => servers.nowMs);
    servers.handlePeer = (_member, { path }, answered) =>
      answered(path === '/version' ? { status: 200, body: utf8('{"etcdserver":"3.7.0"}') } : undefined);
    this.servers = servers;
    this.leader = Number(servers.leader?.id);
    this.follower = this.leader === 1 ? 2 : 1;
    for (const { id } of servers.members) servers.member(this.follower).activeSince.set(id, 0);
    servers.pass(6000);
    servers.enableAuth('chief');
    this.root = servers.login(1, 'root');
    servers.request(1, Auth.method.userGrantRole, { user: 'chief', role: 'root' }, this.root);
    this.chief = servers.login(this.follower, 'chief');
    servers.settle();
  }

  get state(): AssembledMember {
    return this.servers.member(this.leader).assembled;
  }
}

interface Client {
  succeeded(): boolean;
  response?(): string;
  leave(): void | Promise<void>;
}

function grpc({ servers, follower, chief }: Stage, [method, fields]: V3, timeoutMs?: number): Client {
  const call = new TypedCall(servers.methods(follower), method, chief);
  if (timeoutMs !== undefined) call.deadlineMs = servers.nowMs + timeoutMs;
  call.say(fields);
  return { succeeded: () => call.error === '', leave: () => call.cancel() };
}

/** A client that leaves closes its connection, which the server sees only as the end of its input. */
async function http1({ t, servers, follower, chief }: Stage, [line, body]: V2, header = ''): Promise<Client> {
  let response = '';
  const write = (chunk: Buffer, _: unknown, done: () => void) => {
    response += chunk;
    done();
  };
  const socket = new Duplex({ read() {}, write });
  const server = new Http1Server(servers.member(follower).server.http.client, http1Limits(1000));
  t.after(() => {
    socket.destroy();
    server.close();
  });
  server.connect(socket);
  const headers = `Host: h\r\nAuthorization: ${chief}\r\nContent-Type: application/json\r\n${header}`;
  socket.push(`${line} HTTP/1.1\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`);
  await nextTurn();
  const leave = () => {
    socket.push(null);
    return nextTurn();
  };
  return { succeeded: () => response.startsWith('HTTP/1.1 2'), response: () => response, leave };
}

function json(stage: Stage, [method, fields, path]: V3, timeoutMs?: number): Promise<Client> {
  const body = toJsonString(method.input, create(method.input, fields));
  return http1(stage, [`POST /v3/${path}`, body], timeoutMs === undefined ? '' : `Grpc-Timeout: ${timeoutMs}m\r\n`);
}

/** Each makes the next request wait, and returns what ends the wait. */
const waits = {
  'a leader'({ servers, follower }: Stage) {
    servers.isolate(follower);
    servers.until(() => servers.member(follower).localMember.leader === 0n, 'the loss of the leader');
    return { end: () => servers.heal() };
  },
  'a read index'({ servers, follower }: Stage) {
    servers.isolate(follower);
    return { end: () => servers.heal() };
  },
  'another membership change'(stage: Stage) {
    const wait = waits['a leader'](stage);
    const request = { ID: 1n, peerURLs: ['http://first:2380'] };
    stage.servers.call(stage.follower, Cluster.method.memberUpdate, request, stage.root);
    return wait;
  },
  'a password hash': ({ hashing }: Stage) => ({ end: () => hashing.pop()?.() }),
  'a password hash on a member that falls behind': ({ servers, follower, hashing }: Stage) => ({
    meanwhile: () => servers.isolate(follower),
    end() {
      hashing.pop()?.();
      servers.heal();
    },
  }),
};

const events = {
  stays() {},
  leaves: (_: Stage, client: Client) => client.leave(),
  'times out'() {},
  'loses its role': ({ servers, leader, root }: Stage) =>
    servers.request(leader, Auth.method.userRevokeRole, { name: 'chief', role: 'root' }, root),
  'loses its token': ({ servers, leader, root }: Stage) =>
    servers.request(leader, Auth.method.userChangePassword, { name: 'chief', password: 'new' }, root),
};

type V3 = readonly [method: DescMethod, fields: Record<string, unknown>, jsonPath: string];
type V2 = readonly [line: string, body: string];

interface Row {
  readonly waitsFor: keyof typeof waits;
  readonly v3?: V3;
  readonly v2?: V2;
  /** Whether the write has happened. A read has none. */
  isWritten?(state: AssembledMember): boolean;
  /** Applying checks no permission, and a member that gets a leader proposes before it has caught up. */
  readonly missesRevocation?: true;
}

const update = {
  v3: [Cluster.method.memberUpdate, { ID: 3n, peerURLs }, 'cluster/member/update'],
  v2: ['PUT /v2/members/3', JSON.stringify({ peerURLs })],
  isWritten: ({ members }: AssembledMember) => members.list().some(({ peerUrls }) => peerUrls[0] === peerURLs[0]),
} as const;
const userAdd = {
  v3: [Auth.method.userAdd, { name: 'ada', password: 'slow' }, 'auth/user/add'],
  isWritten: ({ auth }: AssembledMember) => auth.user('ada') !== undefined,
} as const;

const rows: readonly Row[] = [
  { waitsFor: 'a leader', v3: [KV.method.put, { key }, 'kv/put'], isWritten: ({ store }) => !!store.get(key) },
  {
    waitsFor: 'a leader',
    v2: ['PUT /v2/keys/k?value=v', ''],
    isWritten: ({ v2 }) => v2.has('/k'),
    missesRevocation: true,
  },
  { waitsFor: 'a leader', ...update, missesRevocation: true },
  { waitsFor: 'another membership change', ...update },
  { waitsFor: 'a read index', v3: [KV.method.range, { key }, 'kv/range'], v2: ['GET /v2/keys/?quorum=true', ''] },
  {
    waitsFor: 'a read index',
    v3: [Cluster.method.memberAdd, { peerURLs, isLearner: true }, 'cluster/member/add'],
    isWritten: update.isWritten,
  },
  {
    waitsFor: 'a read index',
    v3: [Maintenance.method.downgrade, { action: 1, version: '3.6.0' }, 'maintenance/downgrade'],
    isWritten: ({ members }) => members.downgrade.enabled,
  },
  {
    waitsFor: 'a read index',
    v2: ['PUT /v2/auth/roles/r', '{"role":"r"}'],
    isWritten: ({ v2 }) => v2.hasPrivateNodes,
  },
  { waitsFor: 'a password hash', ...userAdd },
  { waitsFor: 'a password hash on a member that falls behind', ...userAdd },
  {
    waitsFor: 'a password hash',
    v2: ['PUT /v2/auth/users/ada', '{"user":"ada","password":"slow"}'],
    isWritten: ({ v2 }) => v2.hasPrivateNodes,
  },
];

for (const { waitsFor, v3, v2, isWritten, missesRevocation } of rows) {
  const transports: Record<string, (stage: Stage, timeoutMs?: number) => Client | Promise<Client>> = {
    ...(v3 && {
      [`${v3[0].name} over gRPC`]: (stage, timeoutMs) => grpc(stage, v3, timeoutMs),
      [`${v3[0].name} over JSON`]: (stage, timeoutMs) => json(stage, v3, timeoutMs),
    }),
    ...(v2 && { [v2[0]]: (stage) => http1(stage, v2) }),
  };
  for (const [request, send] of Object.entries(transports))
    for (const [event, happen] of Object.entries(events)) {
      // The v2 API has no deadlines.
      if ((event === 'times out' && request === v2?.[0]) || (event.startsWith('loses') && missesRevocation)) continue;
      test(`${request} waits for ${waitsFor}, and its caller ${event}`, async (t) => {
        const stage = new Stage(t);
        const wait: { meanwhile?(): void; end(): void } = waits[waitsFor](stage);
        const client = await send(stage, event === 'times out' ? 350 : undefined);
        stage.servers.pass(300);
        wait.meanwhile?.();
        await happen(stage, client);
        stage.servers.pass(100);
        await nextTurn();
        equal(client.succeeded(), false, 'the request waits');
        wait.end();
        stage.servers.pass(2000);
        await nextTurn();
        const goesOn = event === 'stays';
        deepEqual([client.succeeded(), isWritten?.(stage.state) ?? goesOn], [goesOn, goesOn]);
      });
    }
}

for (const event of ['leaves', 'times out', 'loses its role'] as const)
  test(`a put that Raft has taken keeps its result if its caller ${event}`, async (t) => {
    const stage = new Stage(t);
    const { servers, follower, leader } = stage;
    servers.cut.add(`${leader}>${follower}`);
    const client = grpc(stage, [KV.method.put, { key }, ''], event === 'times out' ? 50 : undefined);
    servers.pass(100);
    await events[event](stage, client);
    servers.heal();
    servers.pass(1000);
    equal(client.succeeded(), event !== 'leaves');
    for (const { assembled } of servers.members) equal(assembled.store.get(key) !== undefined, true);
  });

async function putAtLeader(stage: Stage, path: string, body = ''): Promise<void> {
  const client = await http1(Object.create(stage, { follower: { value: stage.leader } }), [`PUT ${path}`, body]);
  stage.servers.pass(300);
  await nextTurn();
  equal(client.succeeded(), true, `${path}: ${client.response?.()}`);
}

for (const [waitsFor, request, status] of [
  ['a read index', ['PUT /v2/auth/roles/r', '{"role":"r"}'], 201],
  ['a read index', ['DELETE /v2/members/9', ''], 404],
  ['a password hash', ['PUT /v2/auth/users/ada', '{"user":"ada","password":"slow"}'], 201],
] as const)
  for (const password of ['secret', 'wrong'])
    test(`${request[0]} with the password "${password}" waits for ${waitsFor}, while v2 authentication is enabled`, async (t) => {
      const stage = new Stage(t);
      stage.servers.request(stage.leader, Auth.method.authDisable, {}, stage.root);
      await putAtLeader(stage, '/v2/auth/users/root', '{"user":"root","password":"secret"}');
      const wait = waits[waitsFor](stage);
      const client = await http1(
        Object.create(stage, { chief: { value: `Basic ${btoa(`root:${password}`)}` } }),
        request,
      );
      stage.servers.pass(100);
      await putAtLeader(stage, '/v2/auth/enable');
      equal(client.response?.(), '', 'the request waits');
      wait.end();
      stage.servers.pass(2000);
      await nextTurn();
      equal(Number(client.response?.().split(' ')[1]), password === 'secret' ? status : 401);
    });

test('a v2 quorum read whose client leaves does not count as a failure of the server', async (t) => {
  const stage = new Stage(t);
  const wait = waits['a read index'](stage);
  const client = await http1(stage, ['GET /v2/keys/?quorum=true', '']);
  stage.servers.pass(300);
  await client.leave();
  stage.servers.pass(100);
  wait.end();
  stage.servers.pass(2000);
  const metrics = await http1(stage, ['GET /metrics', '']);
  stage.servers.pass(100);
  await nextTurn();
  match(metrics.response?.() ?? '', /etcd_http_received_total\{method="QGET"\} 1/);
  doesNotMatch(metrics.response?.() ?? '', /etcd_http_failed_total\{code="500"/);
});
