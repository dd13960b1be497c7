// Proves: a copy of a member's directory does not start as a second server, and a renamed or moved member does.
import { equal, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { encodeMember, type Member } from '../../cluster/member.js';
import { buckets } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { startMember } from '../embed.js';
import { type ConfiguredMember, rejectCopied } from './copied-directory.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-copied-'));
after(() => rmSync(dir, { recursive: true }));

async function isWarned(name: string, port: number): Promise<boolean> {
  const log = new RecordingLogger();
  const member = await startMember({ name, dir, advertisePeerUrls: `http://127.0.0.1:${port}`, log });
  await member.close();
  return log.find('this data directory belongs to another member; was it copied?') !== undefined;
}

test('a sole member starts under any name and URL', async () => {
  equal(await isWarned('a', 1), false);
  equal(await isWarned('a', 2), false);
  equal(await isWarned('renamed', 1), false);
  equal(await isWarned('b', 2), true);
});

const identity = { memberId: 1n as MemberId, clusterId: 9n as ClusterId };
const urlsOf = (n: number) => [`http://127.0.0.1:${n}`];
const memberOf = (n: number): Member => ({
  id: BigInt(n) as MemberId,
  peerUrls: urlsOf(n),
  isLearner: false,
  name: `m${n}`,
  clientUrls: urlsOf(100 + n),
});
const three = [1, 2, 3].map(memberOf);
const moved = three.map((member) => (member.id === identity.memberId ? { ...member, peerUrls: urlsOf(5) } : member));
const clone = { name: 'm5', advertisePeerUrls: urlsOf(5) };

/** Starts on the directory of `m1`. `lists` has the member list of each member that runs. */
function start(
  flags: ConfiguredMember,
  lists: Record<string, readonly Member[]>,
  stored = three,
  id = identity.clusterId,
  ownUrls = flags.advertisePeerUrls,
) {
  const values = new MemoryValues();
  for (const member of stored) values.setRecord(buckets.members, utf8(String(member.id)), encodeMember(member));
  const clusterSeenBy = async ({ name }: Member) => lists[name] && { id, members: lists[name] };
  const leadsHere = async ({ peerUrls }: Member) => peerUrls.join() === ownUrls.join();
  return rejectCopied({ identity, values }, flags, { log: new RecordingLogger(), clusterSeenBy, leadsHere });
}

test('another name and URL need a peer that confirms the move', async () => {
  const copied = /belongs to member 1 \(m1, http:..127.0.0.1:1\), and no peer confirms/;
  await rejects(start(clone, {}), copied);
  await rejects(start(clone, { m2: three, m3: three }), copied);
  await rejects(start(clone, { m2: moved }, three, 8n as ClusterId), copied);
  await rejects(start({ name: 'm2', advertisePeerUrls: urlsOf(2) }, { m3: three }), copied, 'swapped volumes');
  await start(clone, { m2: three, m3: moved });
  await start({ ...clone, isForced: true }, {});
  await start({ ...clone, advertisePeerUrls: urlsOf(1) }, { m2: three });
});

test('the same name does not prove a move, even while the original is stopped', async () => {
  const flags = { ...clone, name: 'm1' };
  for (const lists of [{}, { m2: three, m3: three }, { m1: three, m2: three }])
    await rejects(start(flags, lists), /was it copied/);
  await start(flags, { m2: moved });
});

test('with an outdated or default peer URL in its flags, a member starts only at its listed address', async () => {
  for (const url of ['http://localhost:2380', 'http://127.0.0.1:0', 'http://outdated:2380']) {
    const startAt = (port: number, lists = {}) =>
      start({ name: 'm1', advertisePeerUrls: [url] }, lists, three, identity.clusterId, urlsOf(port));
    await startAt(1);
    await rejects(startAt(5, { m1: three, m2: three }), /was it copied/);
    await startAt(5, { m2: moved });
  }
});

test('a restored directory starts, unless it was restored for another member of a cluster', async () => {
  const restored = three.map((member) => ({ ...member, clientUrls: [] }));
  await start(clone, {}, restored.slice(0, 1));
  await rejects(start(clone, {}, restored), /was it copied/);
});
