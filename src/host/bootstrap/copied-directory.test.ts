// Proves: a member that is started on the directory of another one says so, and a renamed or moved member does not.
import { equal } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { encodeMember } from '../../cluster/member.js';
import { buckets } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { startMember } from '../embed.js';
import { warnIfCopied } from './copied-directory.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-copied-'));
after(() => rmSync(dir, { recursive: true }));

async function isWarned(name: string, port: number): Promise<boolean> {
  const log = new RecordingLogger();
  const member = await startMember({ name, dir, advertisePeerUrls: `http://127.0.0.1:${port}`, log });
  await member.close();
  return log.find('this data directory belongs to another member; was it copied?') !== undefined;
}

test('the directory of another member', async () => {
  equal(await isWarned('a', 1), false);
  equal(await isWarned('a', 2), false);
  equal(await isWarned('renamed', 1), false);
  equal(await isWarned('b', 2), true);
});

test('a restored directory', () => {
  const values = new MemoryValues();
  const identity = { memberId: 1n as MemberId, clusterId: 9n as ClusterId };
  const isOthers = (id: bigint) => {
    const peerUrls = [`http://127.0.0.1:${id}`];
    const member = { id: id as MemberId, peerUrls, isLearner: false, name: `m${id}`, clientUrls: [] };
    values.setRecord(buckets.members, utf8(String(id)), encodeMember(member));
    const log = new RecordingLogger();
    warnIfCopied({ identity, values }, { name: 'm5', advertisePeerUrls: ['http://127.0.0.1:5'] }, log);
    return log.find('this data directory belongs to another member; was it copied?') !== undefined;
  };
  equal(isOthers(1n), false);
  // In a cluster, this is the directory that was restored for another member.
  equal(isOthers(2n), true);
});
