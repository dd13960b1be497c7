// Proves: after a snapshot from the leader or a repair, nothing keeps the state that it has replaced in memory.
import { equal, ok } from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import { base64, call, putKeys } from '../cli/fixtures/filled-directory.js';
import { processClock } from '../client/fixtures/process-clock.js';
import { valuesFolderOf } from '../disk/data-dir/layout.js';
import { savedIndexPath } from '../disk/values/saved-index.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { freePorts } from '../net/fixtures/free-ports.js';
import { RecordingLogger } from '../server/fixtures/recording-logger.js';
import { startMember } from './embed.js';

processClock();

const indexes = () => Number(queryObjects(PagedKeyIndex, { format: 'count' }));

test('a restarted member has one key index after an installation, and after a repair', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'quorate-freed-'));
  const port = await freePorts(3);
  const names = ['a', 'b', 'c'];
  const peerUrlOf = (name: string) => `http://127.0.0.1:${port + names.indexOf(name)}`;
  const log = new RecordingLogger();
  const start = (name: string) =>
    startMember({
      name,
      log,
      dir: join(home, name),
      listenPeerUrls: peerUrlOf(name),
      initialCluster: names.map((each) => `${each}=${peerUrlOf(each)}`).join(),
      member: { snapshotCount: 20, catchUpEntries: 1, electionMs: 3000 },
    });
  const members = await Promise.all(names.map(start));
  t.after(async () => {
    await Promise.all(members.map((each) => each.close()));
    rmSync(home, { recursive: true });
  });
  const url = members[0]?.clientUrl ?? '';
  const count = (message: string) => log.lines.filter(({ msg }) => msg === message).length;
  const untilServed = async () => {
    for (const { clientUrl } of members) await call(clientUrl, 'kv/range', { key: base64('k') });
  };

  await putKeys(url, 11_000);
  await untilServed();
  await members.pop()?.close();
  ok(existsSync(savedIndexPath(valuesFolderOf(join(home, 'c')))));
  for (let round = 0; round < 8; round++) {
    await putKeys(url, 2500, round);
    await sleep(1000);
  }
  members.push(await start('c'));
  await untilServed();
  equal(count('applied snapshot'), 1);
  equal(indexes(), 3);

  rmSync(valuesFolderOf(join(home, 'c')), { recursive: true });
  const published = 'published local member to cluster through raft';
  for (const before = count(published); count(published) === before;) await sleep(100);
  await untilServed();
  equal(indexes(), 3);
});
