// @ts-check
// Proves: a member exits while a call to its backup folder hangs. A pipe without a writer stands in for the mount.
import { equal, match, notEqual } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { folderPlace, untilSaved } from '../../harness/backup-places.js';
import { startMember } from '../../harness/member.js';
import { waitFor } from '../../harness/wait.js';

for (const hangs of [false, true]) {
  test(`a member that loses its directory exits if its backup folder ${hangs ? 'hangs' : 'works'}`, async (t) => {
    const place = folderPlace(t);
    const flags = [...place.flags, '--backup-interval=1h', '--backup-verify-interval=0'];
    const member = await startMember(t, { flags });
    await untilSaved(member);
    const [chain = ''] = await place.repository.chainNames();
    if (hangs) {
      execFileSync('mkfifo', [join(place.name, chain, 'save-request')]);
      // An idle uploader opens that file every 2 s.
      await sleep(6000);
    }
    renameSync(member.dataDir, `${member.dataDir}.old`);
    mkdirSync(join(member.dataDir, 'member'), { recursive: true });
    await waitFor('the member to exit', () => !member.process?.isRunning, 60_000);
    const log = readFileSync(member.logFile, 'utf8');
    match(log, /"level":"fatal"/);
    (hangs ? notEqual : equal)(log.indexOf('sending SIGKILL'), -1);
  });
}
