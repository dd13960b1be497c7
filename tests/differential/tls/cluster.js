/** A cluster of a Go member and two Quorate members over mutual TLS: requests, changes of leader, snapshots. */
import { equal } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { UnaryClient } from '../../../dist/client/unary.js';
import {
  HashKVRequestSchema,
  HashKVResponseSchema,
  MoveLeaderRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  StatusRequestSchema,
  StatusResponseSchema,
} from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { startCluster } from '../../harness/cluster.js';
import { waitFor } from '../../harness/wait.js';

const patienceMs = 300_000;

const key = (text) => ({ key: Buffer.from(text) });
/** Small enough that a member that was away needs a snapshot. */
const shortLog = ['--snapshot-count=20', '--snapshot-catchup-entries=5'];
const entriesToForget = 1000;
/** A busy machine should not cause an election. */
const electionMs = 4000;
const calm = ['--heartbeat-interval=400', `--election-timeout=${electionMs}`];
/** Until then, a leader may keep its log for a follower that has just been there. */
const forgottenAfterMs = 2.5 * electionMs;
const snapshotArrived = 'received and saved database snapshot';

async function withClient({ url, tls }, use) {
  const client = await UnaryClient.dial(url, tls);
  try {
    return await use(client);
  } finally {
    client[Symbol.dispose]();
  }
}

async function call(server, path, schema, fields, answer) {
  const request = toBinary(schema, create(schema, fields));
  const bytes = await withClient(server, (client) => client.call(`/etcdserverpb.${path}`, request, patienceMs));
  return answer === undefined ? undefined : fromBinary(answer, bytes);
}

const statusOf = (server) => call(server, 'Maintenance/Status', StatusRequestSchema, {}, StatusResponseSchema);

async function countAt(server) {
  const everything = { ...key('\0'), rangeEnd: Buffer.of(0), countOnly: true };
  return Number((await call(server, 'KV/Range', RangeRequestSchema, everything, RangeResponseSchema)).count);
}

function write(server, from, count) {
  return withClient(server, async (client) => {
    for (let i = from; i < from + count; i++) {
      const put = create(PutRequestSchema, key(`key${i}`));
      await client.call('/etcdserverpb.KV/Put', toBinary(PutRequestSchema, put), patienceMs);
    }
  });
}

/** Stops `server`, writes more than the log then keeps, and starts it again. */
async function needsSnapshot(server, writer, from) {
  await server.stop();
  await sleep(forgottenAfterMs);
  await write(writer, from, entriesToForget);
  await server.start().ready();
  equal(await countAt(server), from + entriesToForget);
  await server.process.logged(snapshotArrived);
}

export async function testCluster(t, certificates) {
  const flags = [...calm, ...shortLog, '--peer-cert-allowed-cn=m1,m2,m3'];
  const { members } = await startCluster(t, { programs: ['etcd', 'quorate', 'quorate'], certificates, flags });
  const servers = members.map((member) => Object.assign(member, { tls: certificates.client('good') }));
  const [go, q1, q2] = servers;
  for (const [i, server] of servers.entries()) await write(server, i, 1);
  for (const server of servers) equal(await countAt(server), 3);

  await needsSnapshot(go, q1, 3);
  const leaderId = (await statusOf(go)).header.memberId;
  for (const server of [q1, q2]) {
    const { leader, header } = await statusOf(server);
    if (leader === header.memberId)
      await call(server, 'Maintenance/MoveLeader', MoveLeaderRequestSchema, { targetID: leaderId });
  }
  await waitFor('the Go member to lead', async () => (await statusOf(q1)).leader === leaderId);
  await needsSnapshot(q2, go, 3 + entriesToForget);

  const hashes = [];
  for (const server of servers) {
    // Before it responds to this, a member applies everything that was committed.
    await countAt(server);
    const { hash, hashRevision } = await call(
      server,
      'Maintenance/HashKV',
      HashKVRequestSchema,
      {},
      HashKVResponseSchema,
    );
    hashes.push(`${hash} ${hashRevision}`);
  }
  equal(new Set(hashes).size, 1, hashes.join());
}
