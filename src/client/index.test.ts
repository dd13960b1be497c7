// Proves: programs that use the client load nothing but the client and Node, and that is little.
import { deepEqual, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { buildSync } from 'esbuild';

test('the client depends on no package', () => {
  const foreign: string[] = [];
  const reached = new Set([new URL('./index.js', import.meta.url).href]);
  // The set grows while it is iterated.
  for (const file of reached) {
    const code = readFileSync(new URL(file), 'utf8');
    for (const [, target = ''] of code.matchAll(/^(?:import|export|\}).* from '([^']+)';$/gm)) {
      if (target.startsWith('.')) reached.add(new URL(target, file).href);
      else if (!target.startsWith('node:')) foreign.push(`${file} imports ${target}`);
    }
  }
  ok(reached.size > 20);
  deepEqual(foreign, []);
});

test('a bundle of the client is small', () => {
  const entryPoints = [fileURLToPath(new URL('./index.js', import.meta.url))];
  const { outputFiles } = buildSync({ entryPoints, bundle: true, minify: true, platform: 'node', write: false });
  const bytes = gzipSync(outputFiles[0]?.contents ?? '').length;
  ok(bytes > 10_000 && bytes < 106_650, `${bytes} bytes`);
});
