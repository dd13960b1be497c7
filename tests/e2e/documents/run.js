/**
 * `node tests/e2e/documents/run.js`: runs the commands of `docs/how-to/operations.md` that set up a secured cluster, as a reader
 * would who copies and pastes them. Only the ports are others.
 */
import { equal, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../bench/servers.js';
import { root } from '../../../tools/run.js';

const page = readFileSync(join(root, 'docs', 'how-to', 'operations.md'), 'utf8');
const section = page.slice(page.indexOf('## A secured cluster'), page.indexOf('## A single server'));
const printed = [...section.matchAll(/^```\n(.*?)^```$/gms)].map(([, block]) => block).join('');
equal(printed.includes('auth enable'), true);
const ports = new Map();
for (let port = 2379; port <= 2384; port++) ports.set(String(port), await freePort());
// All at once, because a free port may contain the digits of another one of these.
const commands = printed.replace(/\b23\d\d\b/g, (port) => ports.get(port) ?? port);
const patienceMs = 600_000;
/** A reader's machine has time for the defaults. A busy one may need longer for a command, or lose its leader. */
const patient = { ETCDCTL_COMMAND_TIMEOUT: '1m', ETCD_ELECTION_TIMEOUT: '10000' };

const work = mkdtempSync(join(tmpdir(), 'quorate-documents-'));
symlinkSync(join(root, 'bin'), join(work, 'bin'));
const script = `set -e\ntrap 'kill $(jobs -p); wait' EXIT\n${commands}
if as shop get other; then exit 3; fi
as root endpoint status --write-out=table
`;
const { status, stdout, stderr } = spawnSync('bash', ['-c', script], {
  cwd: work,
  env: { ...process.env, ...patient },
  encoding: 'utf8',
  timeout: patienceMs,
});
if (status !== 0) console.error(stdout, stderr);
equal(status, 0);
match(stdout, /OK\nshop\/apples\n12\n/);
match(stderr, /permission denied/);
rmSync(work, { recursive: true, force: true });
console.log('documents: 1 passed, 0 failed');
