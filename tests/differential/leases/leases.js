/** A lease must end, and not early. The machine may be busy, so these steps do not check how soon after its time. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '../../../dist/base/bytes.js';
import { Lease, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Event_EventType } from '../../../dist/gen/mvccpb/kv_pb.js';
import { leaderless } from '../../harness/elections.js';
import { call, followersOf, get, grant, renew } from './calls.js';

const { leaseKeepAlive, leaseRevoke, leaseTimeToLive } = Lease.method;
const timeoutMs = 180_000;

/** A lease that one member has granted can be renewed and queried at every member immediately. */
export async function everyMemberResponds({ members }) {
  for (const [i, granter] of members.entries()) {
    const key = `everywhere/${i}`;
    const { ID } = await grant(granter, 600, key);
    for (const member of members) {
      const renewed = await renew(member, ID);
      deepEqual([renewed.ID, renewed.TTL], [ID, 600n], `renewed at ${member}`);
      const { TTL, grantedTTL, keys } = await call(member, leaseTimeToLive, { ID, keys: true });
      ok(TTL >= 300n, `${member} says that ${TTL} s are left`);
      deepEqual([grantedTTL, keys.map((each) => Buffer.from(each).toString())], [600n, [key]], `queried at ${member}`);
      equal((await renew(member, ID + 1n)).TTL, 0n, `an unknown lease is renewed at ${member}`);
      equal((await call(member, leaseTimeToLive, { ID: ID + 1n })).TTL, -1n, `an unknown lease's time at ${member}`);
    }
    await call(members[(i + 1) % members.length], leaseRevoke, { ID });
    // Members that did not handle the revocation apply it a moment later.
    for (const member of members) equal((await renew(member, ID)).TTL, 0n, `a revoked lease is renewed at ${member}`);
  }
}

/** Waits until a key is deleted, and returns the time at which that was seen. */
async function deletedAtMs(member, key) {
  const { count, header } = await get(member, key);
  if (count === 0n) return performance.now();
  const watch = await member.grpc.open(Watch.method.watch, { timeoutMs });
  const value = { key: utf8(key), startRevision: header.revision + 1n, prevKv: true };
  watch.send({ requestUnion: { case: 'createRequest', value } });
  while (!(await watch.next()).events.some(({ type }) => type === Event_EventType.DELETE));
  watch.cancel();
  return performance.now();
}

/** The shortest TTL that members grant with their election timeout. */
const keptSeconds = 5;

/** A stream at a follower keeps a lease alive well beyond its TTL. */
export async function keptAtFollowers(cluster) {
  await Promise.all(
    followersOf(cluster, await cluster.leader()).map(async (member) => {
      const key = `kept/${member.name}`;
      const renewedMs = await keep(member, key);
      const afterMs = (await deletedAtMs(member, key)) - renewedMs;
      ok(afterMs >= keptSeconds * 1000, `the lease kept at ${member} ended ${afterMs} ms after its last renewal`);
    }),
  );
}

/**
 * Returns the time of the last renewal. On a busy machine, a renewal may come too late, or the leader may change. Then it
 * begins again with another lease.
 */
async function keep(member, key) {
  let { ID, aliveUntilMs } = await grant(member, keptSeconds, key);
  const stream = await member.grpc.open(leaseKeepAlive, { timeoutMs });
  try {
    for (const untilMs = performance.now() + 2 * keptSeconds * 1000; ; await sleep(500)) {
      const askedMs = performance.now();
      stream.send({ ID });
      equal((await stream.next()).TTL, BigInt(keptSeconds), `renewed at ${member}`);
      aliveUntilMs = askedMs + keptSeconds * 1000;
      if (askedMs >= untilMs) return askedMs;
    }
  } catch (error) {
    if (performance.now() < aliveUntilMs && !leaderless.has(error.message)) throw error;
    return keep(member, key);
  } finally {
    stream.cancel();
  }
}

/** A lease gets its whole TTL again, because the remaining time died with the leader. */
export async function leaderIsKilled(cluster) {
  const seconds = 10;
  const victim = await cluster.leader();
  const [follower] = followersOf(cluster, victim);
  const { aliveUntilMs } = await grant(follower, seconds, 'killed');
  await sleep(seconds * 500);
  // On a busy machine, the leadership or the lease may end before the kill.
  if ((await cluster.leader()) !== victim) return leaderIsKilled(cluster);
  const killedMs = performance.now();
  await victim.stop('SIGKILL');
  const wasAlive = performance.now() < aliveUntilMs;
  if (wasAlive) {
    await cluster.leader();
    const afterMs = (await deletedAtMs(follower, 'killed')) - killedMs;
    ok(afterMs >= seconds * 1000, `a lease of ${seconds} s ended ${afterMs} ms after its leader was killed`);
  }
  await cluster.start(victim).ready();
  if (!wasAlive) await leaderIsKilled(cluster);
}

/**
 * By the clock of a leader that hung, a lease is due that the next leader has renewed. It must neither end nor renew any
 * lease. A Go leader may end one: it forwards the leases that it finds due to the next leader, which revokes them.
 */
export async function leaderHangs(cluster) {
  const seconds = 15;
  const victim = cluster.members.find(({ program }) => program === 'quorate');
  await cluster.moveLeader(victim);
  const [follower] = followersOf(cluster, victim);
  const kept = await grant(follower, seconds, 'hangs');
  const revoked = await grant(follower, 600, 'hangs/revoked');
  const dueMs = performance.now() + seconds * 1000;
  const renewKept = async (when) => equal((await renew(follower, kept.ID)).TTL, BigInt(seconds), when);
  victim.pause();
  await cluster.leader();
  await call(follower, leaseRevoke, { ID: revoked.ID });
  for (; performance.now() < dueMs; await sleep(700)) await renewKept('while the old leader hangs');
  // This request waits in the old leader's socket until it wakes.
  const early = renew(victim, revoked.ID).catch(() => undefined);
  await sleep(200);
  victim.resume();
  ok(!(await early)?.TTL, `${victim} renewed a lease that was revoked while it hung`);
  for (let i = 0; i < 4; i++, await sleep(500)) await renewKept('after the old leader woke');
  await get(victim, 'hangs');
}
