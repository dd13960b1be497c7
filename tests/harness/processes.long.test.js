// Proves: a test can wait for a whole line of a child's log, and learns at once if the child ends without it.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { run, startProcess } from './processes.js';

const printing = (text, then = '') => [process.execPath, '-e', `fs.writeSync(2, ${JSON.stringify(text)}); ${then}`];
const forEver = 'setInterval(() => {}, 1000)';

test('a line is found by its message and fields, and the process ends with its scope', async (t) => {
  let child;
  await t.test('the scope', async (t) => {
    child = startProcess(t, printing('plain\n{"msg":"a","n":1}\n{"msg":"ab","n":2}\n{"msg":"a","n":2}\n', forEver));
    deepEqual(await child.logged('a', ({ n }) => n === 2), { msg: 'a', n: 2 });
  });
  equal(child.isRunning, false);
});

test('half a line does not count', async (t) => {
  const child = startProcess(t, printing('{"msg":"a"}\n{"msg":"b"', 'process.exit(3)'));
  await rejects(child.logged('b'), /the process ended without "b"/);
  deepEqual([await child.ended(), child.logLines()], [3, [{ msg: 'a' }]]);
});

test('a run can be ended by its output', async () => {
  const { code } = await run(printing('enough', forEver), { onOutput: (child) => child.signal('SIGKILL') });
  equal(code, 'SIGKILL');
});
