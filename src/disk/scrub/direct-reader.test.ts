// Proves: the first attempt of a direct read is aligned. Btrfs does not reject a misaligned one, but uses its cache.
import { deepEqual, equal } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeIo } from '../node-io.js';
import { DirectReader } from './direct-reader.js';

test('no direct read is tried twice, whatever its size', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-direct-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const [path, content] = [join(dir, 'file'), new Uint8Array(randomBytes(3_000_000))];
  writeFileSync(path, content);
  const [open, openNow] = [t.mock.method(nodeIo, 'open'), t.mock.method(nodeIo, 'openNow')];
  const reader = new DirectReader(nodeIo);
  const lengths = [1, 5000, 20_000, 70_000, 1_000_000, 4_000_000];
  for (const length of lengths) {
    const expected = content.subarray(4097, 4097 + length);
    deepEqual(reader.readNow(path, 4097, length), expected);
    deepEqual(await reader.read(path, 4097, length), expected);
  }
  // A file system without direct reads rejects the first one.
  equal(open.mock.callCount() + openNow.mock.callCount(), 2 * lengths.length + (reader.isDirect ? 0 : 1));
});
