// Proves: members on real sockets form a cluster, add, change and remove members, and stop properly.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { processClock } from '../client/fixtures/process-clock.js';
import { UnaryClient } from '../client/unary.js';
import {
  MemberAddRequestSchema,
  MemberAddResponseSchema,
  MemberListRequestSchema,
  MemberListResponseSchema,
  MemberPromoteRequestSchema,
  MemberPromoteResponseSchema,
  MemberRemoveRequestSchema,
  MemberRemoveResponseSchema,
  MemberUpdateRequestSchema,
  MemberUpdateResponseSchema,
  MoveLeaderRequestSchema,
  MoveLeaderResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  StatusRequestSchema,
  StatusResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { freePorts } from '../net/fixtures/free-ports.js';
import { type EmbeddedMember, startMember } from './embed.js';
import type { EmbedOptions } from './embed-options.js';
import { untilJoinable } from './fixtures/until-joinable.js';

// All members share this process, so their clocks must ignore process stalls.
processClock();

async function freeUrls(count: number): Promise<string[]> {
  const port = await freePorts(count);
  return Array.from({ length: count }, (_, i) => `http://127.0.0.1:${port + i}`);
}

async function call<Request extends DescMessage, Response extends DescMessage>(
  { clientUrl }: EmbeddedMember,
  path: string,
  [request, response]: readonly [Request, Response],
  fields: MessageInitShape<Request>,
): Promise<MessageShape<Response>> {
  using client = await UnaryClient.dial(clientUrl);
  return fromBinary(response, await client.call(`/etcdserverpb.${path}`, toBinary(request, create(request, fields))));
}

const statusOf = (member: EmbeddedMember) =>
  call(member, 'Maintenance/Status', [StatusRequestSchema, StatusResponseSchema], {});
const listOf = (member: EmbeddedMember) =>
  call(member, 'Cluster/MemberList', [MemberListRequestSchema, MemberListResponseSchema], { linearizable: true });
const key = (text: string) => ({ key: new TextEncoder().encode(text) });
const put = (member: EmbeddedMember, text: string) =>
  call(member, 'KV/Put', [PutRequestSchema, PutResponseSchema], key(text));
const get = (member: EmbeddedMember, text: string, serializable = false) =>
  call(member, 'KV/Range', [RangeRequestSchema, RangeResponseSchema], { ...key(text), serializable });

/**
 * Elections are fast, but not so fast that a busy machine loses its leader. Without the strict check, members can be
 * changed before they have been connected for five seconds.
 */
const member = { heartbeatMs: 20, electionMs: 1000, strictReconfigCheck: false };

class Cluster {
  readonly members: EmbeddedMember[] = [];

  constructor(
    t: TestContext,
    readonly names: readonly string[],
    readonly peerUrls: readonly string[],
  ) {
    // Close the members even after a failure, or the process would never exit.
    t.after(() => Promise.all(this.members.map((each) => each.close())));
  }

  optionsOf(name: string, count: number): EmbedOptions {
    const { names, peerUrls } = this;
    const initialCluster = peerUrls.slice(0, count).map((url, i) => `${names[i]}=${url}`);
    return { name, member, listenPeerUrls: peerUrls[names.indexOf(name)] ?? '', initialCluster: initialCluster.join() };
  }

  async found(count: number): Promise<void> {
    const starts = this.names.slice(0, count).map((name) => startMember(this.optionsOf(name, count)));
    this.members.push(...(await Promise.all(starts)));
  }

  async join(count: number): Promise<EmbeddedMember> {
    await untilJoinable(this.members[0] as EmbeddedMember);
    const name = this.names[count - 1] ?? '';
    const joined = await startMember({ ...this.optionsOf(name, count), initialClusterState: 'existing' });
    this.members.push(joined);
    return joined;
  }

  async leader(): Promise<EmbeddedMember> {
    for (;;) {
      for (const each of this.members) {
        const { header, leader } = await statusOf(each);
        if (leader !== 0n && header?.memberId === leader) return each;
      }
    }
  }
}

test('three members form a cluster, a learner joins and is promoted, and the leader is removed', async (t) => {
  const cluster = new Cluster(t, ['a', 'b', 'c', 'd'], await freeUrls(4));
  await cluster.found(3);
  const [a, b, c] = cluster.members as [EmbeddedMember, EmbeddedMember, EmbeddedMember];
  await Promise.all([put(a, 'x'), put(b, 'y'), put(c, 'z')]);
  equal((await get(c, 'x')).kvs.length, 1);

  const adding = { peerURLs: [cluster.peerUrls[3] ?? ''], isLearner: true };
  const added = await call(a, 'Cluster/MemberAdd', [MemberAddRequestSchema, MemberAddResponseSchema], adding);
  const id = added.member?.ID ?? 0n;
  const d = await cluster.join(4);
  ok((await statusOf(d)).isLearner);
  await rejects(put(d, 'w'), { message: 'etcdserver: rpc not supported for learner' });
  await rejects(get(d, 'x'), { message: 'etcdserver: rpc not supported for learner' });
  equal((await get(d, 'x', true)).count, 1n);

  const leader = await cluster.leader();
  const follower = [a, b].find((each) => each !== leader) ?? a;
  await call(follower, 'Cluster/MemberPromote', [MemberPromoteRequestSchema, MemberPromoteResponseSchema], { ID: id });
  await put(d, 'w');

  const move = [MoveLeaderRequestSchema, MoveLeaderResponseSchema] as const;
  await rejects(call(follower, 'Maintenance/MoveLeader', move, { targetID: id }), {
    message: 'etcdserver: not leader',
  });
  await call(leader, 'Maintenance/MoveLeader', move, { targetID: id });
  equal(await cluster.leader(), d);

  // etcd accepts any text as a URL here, and then all its members crash.
  const update = [MemberUpdateRequestSchema, MemberUpdateResponseSchema] as const;
  await rejects(call(a, 'Cluster/MemberUpdate', update, { ID: id, peerURLs: ['no url at all', 'http://[::1'] }), {
    message: 'etcdserver: given member URLs are invalid',
  });
  await put(b, 'after');
  await call(a, 'Cluster/MemberUpdate', update, { ID: id, peerURLs: adding.peerURLs });

  const remove = [MemberRemoveRequestSchema, MemberRemoveResponseSchema] as const;
  await call(a, 'Cluster/MemberRemove', remove, { ID: id });
  await d.left;
  cluster.members.pop();
  // Until the others have noticed, they forward proposals to the leader that has left.
  await cluster.leader();
  await put(c, 'without d');
  deepEqual((await listOf(b)).members.map(({ name }) => name).sort(), ['a', 'b', 'c']);
});

test('a member cannot bootstrap twice, and an unknown member cannot join', async (t) => {
  const cluster = new Cluster(t, ['a', 'b', 'c'], await freeUrls(3));
  await cluster.found(2);
  const lost = cluster.members.pop();
  const { header } = await statusOf(lost as EmbeddedMember);
  await lost?.close();
  // Disable the one-second peer timeout, which a busy machine can exceed.
  t.mock.method(AbortSignal, 'timeout', () => new AbortController().signal);
  await rejects(startMember(cluster.optionsOf('b', 2)), {
    message: `member ${header?.memberId.toString(16)} has already been bootstrapped`,
  });
  const stranger = { ...cluster.optionsOf('c', 3), initialClusterState: 'existing' } as const;
  await rejects(startMember(stranger), /error validating peerURLs .*: member count is unequal$/);
  const alone = { ...stranger, initialCluster: `c=${cluster.peerUrls[2]}` };
  await rejects(startMember(alone), {
    message: 'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
  });
});

test('with allowAbsentMembers, two of three found a cluster', async (t) => {
  const cluster = new Cluster(t, ['a', 'b', 'c'], await freeUrls(3));
  const starts = ['a', 'b'].map((name) => startMember({ ...cluster.optionsOf(name, 3), allowAbsentMembers: true }));
  cluster.members.push(...(await Promise.all(starts)));
  const { members } = await listOf(await cluster.leader());
  deepEqual(members.map(({ name }) => name).sort(), ['a', 'b', 'c']);
});

test('the last member to stop does not wait for a lost quorum', async (t) => {
  const cluster = new Cluster(t, ['a', 'b', 'c'], await freeUrls(3));
  await cluster.found(3);
  const [last, ...others] = cluster.members as [EmbeddedMember, EmbeddedMember, EmbeddedMember];
  for (const each of others) await each.close();
  using client = await UnaryClient.dial(last.clientUrl);
  const waiting = client.call('/etcdserverpb.KV/Put', toBinary(PutRequestSchema, create(PutRequestSchema, key('x'))));
  const rejected = rejects(waiting, { message: 'etcdserver: server stopped' });
  // This call is answered after the put on the same connection has been received.
  await client.call('/etcdserverpb.Maintenance/Status', toBinary(StatusRequestSchema, create(StatusRequestSchema)));
  await last.close();
  await rejected;
});

test('a start with options that contradict the membership is refused and changes nothing', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-cluster-'));
  t.after(() => rmSync(dir, { recursive: true }));
  {
    await using first = await startMember({ dir, member });
    const adding = { peerURLs: ['http://127.0.0.1:1'], isLearner: true };
    await call(first, 'Cluster/MemberAdd', [MemberAddRequestSchema, MemberAddResponseSchema], adding);
  }
  await rejects(startMember({ dir, member: { ...member, learnersMax: 0 } }), {
    message: 'membership: too many learner members in cluster',
  });
  await using again = await startMember({ dir, member });
  equal((await listOf(again)).members.length, 2);
});
