/**
 * `node tests/differential/raft/transcripts.js`: our raft replays the transcripts that test etcd's library, taken from its Go
 * module.
 */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../harness/processes.js';
import { go, root } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';

go('mod', 'download', 'go.etcd.io/raft/v3');
const module = go('list', '-m', '-f', '{{.Dir}}', 'go.etcd.io/raft/v3').trim();

const work = tempDir(processScope);
for (const [from, to] of [
  ['quorum/testdata', 'quorum'],
  ['confchange/testdata', 'confchange'],
  ['testdata', 'interaction'],
])
  cpSync(join(module, from), join(work, to), { recursive: true });
const test = join(root, 'dist', 'raft', 'fixtures', 'transcripts', 'transcripts.test.js');
const env = { QUORATE_RAFT_TESTDATA: work };
const { code } = await run([process.execPath, '--test', '--test-reporter=spec', test], { env, echo: true });
process.exit(code === 0 ? 0 : 1);
