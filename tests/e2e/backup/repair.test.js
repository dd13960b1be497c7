// Proves: a backup stays whole while the log is shortened on a small disk or by the scrub, while the store is full, and
// while a member repairs itself. A snapshot of a member whose data was wrong is followed by a good one.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { historiesOf, readChains } from '../../../dist/backup/chain.js';
import { Random } from '../../../dist/base/random.js';
import { damageLog, damageValues, falsify } from '../../chaos/live-damage.js';
import { findBlock } from '../../chaos/value-blocks.ts';
import { backupLog, folderPlace, Place, restoresLike, untilSaved } from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { SmallDisk } from '../../harness/small-disk.js';
import { waitFor } from '../../harness/wait.js';

const unverified = '--backup-verify-interval=0';
const quick = ['--backup-interval=100ms', unverified];
const said = (member, text) => member.process.stderr.split(text).length - 1;
const untilRepaired = (member) => waitFor('the repair', () => said(member, '"repaired this member"') > 0);
const untilStored = (member, text) => waitFor('the values', () => findBlock(member, text));

async function isUnbroken(place, member) {
  await untilSaved(member);
  deepEqual(
    backupLog(member).filter(({ level }) => level === 'warn'),
    [],
  );
  equal((await place.chains()).length, 1);
  await restoresLike(place, member);
}

test('on a small disk, the log is shortened only after its entries are saved', async (t) => {
  const [place, disk] = [folderPlace(t), await SmallDisk.mount(t, { megabytes: 48 })];
  const member = await startMember(t, { flags: [...place.flags, unverified, `--data-dir=${join(disk.path, 'data')}`] });
  await untilSaved(member);
  const etcd = member.connect();
  // Requests that change nothing fill only the log.
  const key = randomBytes(100_000).toString('hex');
  for (let i = 0; said(member, '"purged"') < 4; i++) {
    await etcd.put('count', String(i));
    // A removal waits for the uploader only until half of the free space is used, so do not race it.
    const segments = readdirSync(join(disk.path, 'data', 'member', 'wal')).filter((name) => name.endsWith('.wal'));
    if (segments.length === 1) await etcd.delete(key);
  }
  await isUnbroken(place, member);
});

test('a full store fails no write, and gets the changes once it has room', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 8 });
  const place = new Place(t, join(disk.path, 'backups'), { leave: () => disk.fill(), comeBack: () => disk.clear() });
  const member = await startMember(t, { flags: [...place.flags, ...quick] });
  await untilSaved(member);
  place.leave();
  const etcd = member.connect();
  for (let i = 0; (await member.metric('quorate_backup_failures_total')) < 3; i++) await etcd.put(`key/${i}`, 'x');
  match(backupLog(member).find(({ msg }) => msg === 'backup failed').error, /no space left on device/);
  place.comeBack();
  await untilSaved(member);
  equal((await place.chains()).length, 1);
  await restoresLike(place, member);
});

test('retention makes room in a full store', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 8 });
  const place = new Place(t, join(disk.path, 'backups'), { leave: () => disk.fill(), comeBack: () => disk.clear() });
  const flags = [...place.flags, ...quick, '--backup-snapshot-interval=1s'];
  const member = await startMember(t, { flags });
  const etcd = member.connect();
  await waitFor('snapshots', () => etcd.put('key', 'old').then(() => said(member, 'saved a full snapshot') >= 4));
  await member.stop();
  place.leave();
  member.flags = [...flags, '--backup-retention=2s'];
  await member.start().ready();
  await member.connect().put('key', 'new');
  await untilSaved(member);
  ok(said(member, 'no space left on device') > 0);
  await member.stop();
  member.flags = [...place.flags, ...quick];
  await member.start().ready();
  await restoresLike(place, member);
});

test('the scrub replaces a damaged log without breaking the chain', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, { flags: [...place.flags, unverified, '--scrub-interval=200ms'] });
  // A worker that has yet to find its place in the segment would meet the damage itself.
  await untilSaved(member);
  const etcd = member.connect();
  for (let i = 0; i < 20; i++) await etcd.put(`before/${i}`, 'x');
  await untilSaved(member);
  const path = damageLog(member, new Random(1));
  for (let i = 0; existsSync(path); i++) await etcd.put('meanwhile', String(i));
  await isUnbroken(place, member);
});

test('the only member that backs up finds damage by verifying, repairs itself, and keeps one history', async (t) => {
  const place = folderPlace(t);
  const unchecked = ['--scrub-interval=0', '--hash-check-interval=0'];
  const cluster = await startCluster(t, { flags: unchecked });
  const [other, , victim] = cluster.members;
  await victim.stop();
  victim.flags = [...unchecked, ...place.flags, ...quick, '--backup-verify-interval=1s'];
  await cluster.start(victim).ready();
  await untilSaved(victim);
  const etcd = other.connect();
  for (let i = 0; i < 30; i++) await etcd.put(`key/${i}`, `value ${i}`.repeat(50));
  await untilStored(victim, 'value 29');
  damageValues(victim, new Random(1));
  await untilRepaired(victim);
  await etcd.put('after', 'the repair');
  await untilSaved(victim);
  equal(historiesOf(await readChains(place.repository)).length, 1);
  await restoresLike(place, other);
});

test('after the repair of a member whose data differs, its snapshot is followed by a good one', async (t) => {
  const place = folderPlace(t);
  const [right, wrong] = ['the-right-value', 'the-wrong-value'];
  const unchecked = ['--hash-check-interval=0'];
  const cluster = await startCluster(t, { flags: unchecked });
  const [first, second, victim] = cluster.members;
  await first.connect().put('key', right);
  await untilStored(victim, right);
  await victim.stop();
  falsify(victim, right, wrong);
  victim.flags = [...unchecked, ...place.flags, ...quick];
  await cluster.start(victim).ready();
  await untilSaved(victim);
  const snapshots = async () => (await readChains(place.repository)).flatMap((chain) => chain.snapshots);
  ok(readFileSync(join(place.name, (await snapshots())[0].path)).includes(wrong));

  for (const member of [second, first]) {
    await member.stop();
    member.flags = [...place.flags, ...quick, `--hash-check-interval=${member === first ? '300ms' : 0}`];
    await cluster.start(member).ready();
  }
  await victim.stop();
  victim.flags = [...place.flags, ...quick, '--hash-check-interval=300ms'];
  cluster.start(victim);
  await untilRepaired(victim);
  await waitFor('another snapshot', async () => (await snapshots()).length > 1);
  await untilSaved(first);
  equal((await place.chains()).length, 1);
  await restoresLike(place, first);
});
