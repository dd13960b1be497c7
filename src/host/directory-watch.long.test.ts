// Proves: an embedded member whose directory is replaced or deleted stops by itself, leaves its program running, and
// changes nothing in the new directory. The one that was moved away keeps every acknowledged write.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../base/logger.js';
import { call } from '../cli/fixtures/filled-directory.js';
import { putState, stateAt } from '../disk/fixtures/copied-restores.js';
import { filesIn } from '../disk/fixtures/power-failures.js';
import { startMember } from './embed.js';

async function started(t: TestContext) {
  const home = mkdtempSync(join(tmpdir(), 'watch-'));
  t.after(() => rmSync(home, { recursive: true }));
  const [dir, other, aside] = ['data', 'other', 'aside'].map((name) => join(home, name)) as [string, string, string];
  const start = (at = dir) => startMember({ dir: at, log: silentLogger, member: { snapshotCount: 3 } });
  await (await start()).close();
  cpSync(dir, other, { recursive: true });
  return { dir, other, aside, start, member: await start() };
}

const noticers: Readonly<Record<string, (member: Awaited<ReturnType<typeof startMember>>) => Promise<unknown>>> = {
  'while it is idle': async () => {},
  'in a defragmentation': ({ clientUrl }) => call(clientUrl, 'maintenance/defragment', {}).catch(() => {}),
  'when it is closed': (member) => member.close(),
};

for (const [when, act] of Object.entries(noticers)) {
  test(`a member notices ${when} that its directory was replaced`, async (t) => {
    const { dir, other, aside, start, member } = await started(t);
    await putState(member.clientUrl, 'acknowledged');
    const files = filesIn(other);
    renameSync(dir, aside);
    renameSync(other, dir);
    await act(member);
    if (when !== 'when it is closed') await rejects(member.left, /member was moved, replaced or deleted/);
    await rejects(putState(member.clientUrl, 'lost'));
    deepEqual(filesIn(dir), files);
    await using again = await start(aside);
    equal(await stateAt(again.clientUrl), 'acknowledged');
  });
}

test('a member under load keeps what it has acknowledged in the directory that was moved away', async (t) => {
  const { dir, other, aside, start, member } = await started(t);
  const files = filesIn(other);
  let acknowledged = 0;
  const write = () => putState(member.clientUrl, `${acknowledged + 1} ${'x'.repeat(100_000)}`);
  for (; await write().catch(() => false);) {
    if (++acknowledged !== 7) continue;
    renameSync(dir, aside);
    renameSync(other, dir);
  }
  await rejects(member.left, /was moved, replaced or deleted/);
  deepEqual(filesIn(dir), files);
  await using again = await start(aside);
  ok(Number.parseInt(await stateAt(again.clientUrl), 10) >= acknowledged);
});

for (const path of ['', 'member', 'member/wal']) {
  test(`a member stops when data/${path} is deleted`, async (t) => {
    const { dir, member } = await started(t);
    rmSync(join(dir, path), { recursive: true });
    await rejects(member.left, /was moved, replaced or deleted|wal: it is missing/);
    ok(!existsSync(join(dir, path)));
  });
}
