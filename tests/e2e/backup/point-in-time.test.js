// Proves: after the loss of a member's disk, its backup gives the keys of a chosen time, and the latest ones.
import { deepEqual, equal } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { contentOf, folderPlace, untilSaved } from '../../harness/backup-places.js';
import { startMember } from '../../harness/member.js';

test('a backup is restored to the time before a deletion', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, { flags: [...place.flags, '--backup-interval=100ms'] });
  const etcd = member.connect();
  await etcd.put('early', 'one');
  await untilSaved(member);
  await etcd.put('deleted', 'two');
  await etcd.put('kept', 'three');
  const then = await contentOf(member);
  equal(then.length, 3);

  // A save on either side orders the time and the writes, however slow the machine is.
  await untilSaved(member);
  const time = new Date().toISOString();
  await untilSaved(member);
  await etcd.delete('deleted');
  await etcd.put('early', 'changed');
  const latest = await contentOf(member);
  await untilSaved(member);
  await member.stop('SIGKILL');
  rmSync(member.dataDir, { recursive: true });

  deepEqual(await contentOf(await place.restored([`--time=${time}`])), then);
  deepEqual(await contentOf(await place.restored([])), latest);
});
