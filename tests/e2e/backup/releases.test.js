// Proves: the snapshots and continuous backups of each release restore with their keys, history, leases and users.
import { deepEqual, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ctlCommand, folderPlace, restoreFlagsOf, untilSaved } from '../../harness/backup-places.js';
import { serves } from '../../harness/kill-points.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { readReleases } from '../../harness/releases.js';
import { tempDir } from '../../harness/scope.js';
import { fillState, readState } from '../../harness/stored-state.js';

/** A restore may found another cluster, and clear the alarms. */
async function contentOf({ url }, kinds) {
  const without = (name, value) => (['cluster', 'member', 'alarms'].includes(name) ? undefined : value);
  return JSON.parse(JSON.stringify(await readState(url, kinds), without));
}

async function restoresWhole(t, member, kinds, ...command) {
  const content = await contentOf(member, kinds);
  await member.stop('SIGKILL');
  Object.assign(member, { program: 'quorate', flags: ['--enable-v2'], dataDir: join(tempDir(t), 'restored') });
  await outputOf(commandOf('quorateutl', ...command, ...restoreFlagsOf(member)));
  ok(await serves(member), member.process.tail);
  deepEqual(await contentOf(member, kinds), content);
}

for (const { commit, dataFormat, backupFormat } of readReleases()) {
  const program = `quorate-${commit}`;
  const users = dataFormat > 1;
  const kinds = { users, v2: users };
  const flags = users ? ['--enable-v2', '--bcrypt-cost=4'] : [];

  test(`a snapshot of ${commit} restores whole`, async (t) => {
    const member = await startMember(t, { program, flags });
    await fillState(member.url, kinds);
    const file = join(tempDir(t), 'snapshot.db');
    await outputOf(ctlCommand(member, 'snapshot', 'save', file, ...(users ? ['--user=root:secret'] : [])));
    await restoresWhole(t, member, kinds, 'snapshot', 'restore', file);
  });

  if (backupFormat === undefined) continue;
  test(`a continuous backup of ${commit} restores whole`, async (t) => {
    const place = folderPlace(t);
    const member = await startMember(t, { program, flags: [...flags, ...place.flags, '--backup-interval=100ms'] });
    await untilSaved(member);
    await fillState(member.url, kinds);
    await untilSaved(member);
    await restoresWhole(t, member, kinds, 'backup', 'restore', place.name, '--bump-revision=0');
  });
}
