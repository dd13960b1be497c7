// Proves: a scope releases everything in reverse order, even if one release fails, and leaves no directory behind.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { run } from './processes.js';
import { defer } from './scope.js';

test('releases run in reverse order, also after a failure', async () => {
  const [hooks, order] = [[], []];
  const scope = { after: (hook) => hooks.push(hook) };
  defer(scope, () => order.push('first'));
  defer(scope, () => Promise.reject(new Error('second')));
  defer(scope, () => order.push('third'));
  await rejects(Promise.all(hooks.map((hook) => hook())), /second/);
  deepEqual(order, ['third', 'first']);
});

test('a process that is interrupted deletes its directories', async () => {
  const script = `
    await import(${JSON.stringify(new URL('./processes.js', import.meta.url))});
    const { tempDir } = await import(${JSON.stringify(new URL('./scope.js', import.meta.url))});
    console.log(tempDir({ after() {} }));
    process.emit('SIGINT');`;
  const env = { KEEP_TEST_FILES: undefined };
  const { code, stdout } = await run([process.execPath, '--input-type=module', '--eval', script], { env });
  equal(code, 130);
  equal(existsSync(stdout.trim()), false);
});
