/** With etcd's flags for corruption checks, members compare their hashes, also with members of the other program. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { AlarmType, KV, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { responseTo } from '../../harness/page.js';
import { outputOf } from '../../harness/processes.js';
import { waitFor } from '../../harness/wait.js';
import { call, get, put } from './calls.js';

const corrupt = /etcdserver: corrupt cluster/;

const alarmsAt = async (member) => (await call(member, Maintenance.method.alarm)).alarms;
const unless = (expected) => (error) => match(error.message, expected);

export async function comparedAfterRestarts(cluster) {
  const [first] = cluster.members;
  let revision;
  for (let i = 0; i < 40; i++) revision = await put(first, `compared/${i % 7}`, `${i}`);
  await call(first, KV.method.compact, { revision: revision - 10n, physical: true }).catch(unless(/been compacted/));
  for (const member of cluster.members) {
    await member.restart();
    await member.process.logged('initial corruption checking passed; no corruption');
  }
  await (await cluster.leader()).process.logged('finished peer corruption check');
}

export async function noAlarm({ members }) {
  deepEqual(await alarmsAt(members[0]), []);
}

/** A member with missing data refuses to start. If it is forced to, the leader raises an alarm for it. */
export async function corruptMember(cluster) {
  const victim = cluster.members.at(-1);
  if ((await cluster.leader()) === victim) await cluster.moveLeader(cluster.members[0]);
  const leader = await cluster.leader();
  const lost = await put(leader, 'corrupt', 'here');
  // A member that only lacks the newest revision is behind, not corrupt.
  await put(leader, 'corrupt/not', 'here');
  // This read makes the victim apply both puts.
  const { memberId } = (await get(victim, 'corrupt')).header;
  await victim.stop();
  const values = join(victim.dataDir, 'member', 'snap', 'values');
  await outputOf([process.execPath, join(import.meta.dirname, 'spoil.js'), values, `${lost}`]);

  equal(await victim.start().process.ended(), 1, victim.process.tail);
  match(victim.process.stderr, new RegExp(`${memberId.toString(16)} found data inconsistency with peers`));

  victim.flags = [...victim.flags, '--feature-gates=InitialCorruptCheck=false'];
  victim.start();
  await waitFor(`${victim} to serve`, () => get(victim, 'x').catch(() => false));
  await put(leader, 'corrupt/more', 'there').catch(unless(corrupt));
  const { memberID, alarm } = await waitFor('an alarm', async () => (await alarmsAt(leader))[0]);
  deepEqual([memberID, alarm], [memberId, AlarmType.CORRUPT]);
  for (const member of cluster.members) {
    // The put comes after the alarm on every member.
    await rejects(put(member, 'corrupt/late', 'x'), corrupt);
    await get(member, 'corrupt');
    match((await responseTo(`${member.url}/health`)).text, /ALARM CORRUPT/);
  }
}
