/**
 * `node tests/differential/raft/transcripts.js`: our raft replays the transcripts that test etcd's library, taken from its Go
 * module.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, install, root } from '../../../tools/run.js';
import { go } from '../../harness/programs.js';

install();
build();
go('mod', 'download', 'go.etcd.io/raft/v3');
const module = go('list', '-m', '-f', '{{.Dir}}', 'go.etcd.io/raft/v3').trim();

const work = mkdtempSync(join(tmpdir(), 'quorate-transcripts-'));
for (const [from, to] of [
  ['quorum/testdata', 'quorum'],
  ['confchange/testdata', 'confchange'],
  ['testdata', 'interaction'],
])
  cpSync(join(module, from), join(work, to), { recursive: true });
const test = join(root, 'dist', 'raft', 'fixtures', 'transcripts', 'transcripts.test.js');
const { status } = spawnSync(process.execPath, ['--test', '--test-reporter=spec', test], {
  env: { ...process.env, QUORATE_RAFT_TESTDATA: work },
  stdio: 'inherit',
});
rmSync(work, { recursive: true, force: true });
process.exit(status ?? 1);
