/**
 * `node tests/differential/logs/run.js`: the flags for logs do the same as on a Go member: the same refusals, the same files with
 * the same modes, and lines of the same form in the same places. The messages that operators look for have the same
 * fields.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { awaited, lines } from './lines.js';
import { cases, outcome } from './outputs.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-logs-'));

let [passed, failed] = [0, 0];

function compare(name, go, ours) {
  if (isDeepStrictEqual(go, ours)) return passed++;
  failed++;
  console.log(`DIFFERENCE ${name}\n  etcd    ${JSON.stringify(go)}\n  quorate ${JSON.stringify(ours)}`);
}

for (const [i, each] of cases.entries()) {
  const dirOf = (kind) => join(work, `${kind}-${i}`);
  for (const kind of ['etcd', 'quorate']) mkdirSync(dirOf(kind));
  const [go, ours] = await Promise.all(['etcd', 'quorate'].map((kind) => outcome(kind, dirOf(kind), each)));
  compare(each.name, go, ours);
}

const [go, ours] = await Promise.all(['etcd', 'quorate'].map((kind) => lines(kind, join(work, kind))));
for (const msg of awaited) {
  if (go[msg].length === 0) throw new Error(`the Go member never logged "${msg}"`);
  compare(msg, go[msg], ours[msg]);
}

rmSync(work, { recursive: true, force: true });
console.log(`logs: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
