// Proves: each planted fault still finds its place in `src/raft/`, and the code with its switch compiles.
import { doesNotThrow, throws } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { transformSync } from 'esbuild';
import { root } from '../run.js';
import { withSwitches } from './mutations.js';
import { raftFaults } from './raft-faults.js';

const read = (file) => readFileSync(join(root, file), 'utf8').replaceAll('\r\n', '\n');

test('each fault can be planted', () => {
  for (const fault of raftFaults(read))
    doesNotThrow(() => transformSync(withSwitches(read(fault.file), [fault]), { loader: 'ts' }), fault.id);
});

test('a place that is gone or ambiguous is an error', () => {
  throws(() => raftFaults(() => ''), /occurs 0 times/);
  throws(() => raftFaults((file) => read(file).repeat(2)), /occurs 2 times/);
});
