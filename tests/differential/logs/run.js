/**
 * `node tests/differential/logs/run.js`: the flags for logs do the same as on a Go member: the same refusals, the same files with
 * the same modes, and lines of the same form in the same places. The messages that operators look for have the same
 * fields.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { processScope, tempDir } from '../../harness/scope.js';
import { awaited, lines } from './lines.js';
import { cases, outcome } from './outputs.js';

const work = tempDir(processScope);

let [passed, failed] = [0, 0];

function compare(name, go, ours) {
  if (isDeepStrictEqual(go, ours)) return passed++;
  failed++;
  console.log(`DIFFERENCE ${name}\n  etcd    ${JSON.stringify(go)}\n  quorate ${JSON.stringify(ours)}`);
}

for (const [i, each] of cases.entries()) {
  const dirOf = (kind) => join(work, `${kind}-${i}`);
  const [go, ours] = await Promise.all(['etcd', 'quorate'].map((kind) => outcome(kind, dirOf(kind), each)));
  compare(each.name, go, ours);
}

const [go, ours] = await Promise.all(['etcd', 'quorate'].map(lines));
// Our slow log also names the client.
go['request stats'] = go['request stats'].map((fields) => fields.replace(' remote ', ' client remote '));
for (const msg of awaited) {
  if (go[msg].length === 0) throw new Error(`the Go member never logged "${msg}"`);
  compare(msg, go[msg], ours[msg]);
}

console.log(`logs: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
