// Proves: the maintenance page shows what the backup covers, and its error as plain text.
import { equal, match } from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { untilSaved } from '../../harness/backup-places.js';
import { openBrowser, openContext } from '../../harness/browser.js';
import { startMember } from '../../harness/member.js';
import { defer, tempDir } from '../../harness/scope.js';

test('coverage, a gap and the last error are shown', async (t) => {
  const place = join(tempDir(t), '<i>backups');
  mkdirSync(place);
  const member = await startMember(t, {
    flags: [`--backup-to=${place}`, '--backup-interval=100ms', '--backup-verify-interval=0'],
  });
  await untilSaved(member);
  await member.stop();
  await member.start().ready();
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const page = await (await openContext(browser)).newPage();
  await page.goto(`${member.url}/ui/#/maintenance`);
  const panel = page.getByRole('region', { name: 'Continuous backup' });
  const shows = (hasText) => panel.filter({ hasText }).waitFor();
  await shows(/Current chain covers\d{4}.*Z – .*Recent gaps in coverage\d{4}/);

  renameSync(place, `${place}.away`);
  await shows(/Failing nowdefault: the folder .*<i>backups does not exist/);
  equal(await panel.locator('i').count(), 0);
  renameSync(`${place}.away`, place);
  await shows('Last error');
  match(await panel.textContent(), /Z, default: the folder/);
});
