// Proves: the proxy still reads its list of peers after an editor has reformatted and saved it.
import { deepEqual, throws } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ClusterFile } from './cluster-file.js';

test('UTF-8 and UTF-16 are read, and other encodings are refused', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-proxy-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const file = new ClusterFile(dir);
  file.write([]);
  for (const encoding of ['utf8', 'utf16le'] as const) {
    writeFileSync(file.path, '\ufeff{\r\n  "PeerURLs": ["http://a:2380"]\r\n}\r\n', encoding);
    deepEqual(file.read(), ['http://a:2380']);
  }
  writeFileSync(file.path, '{"PeerURLs":["http://é:2380"]}', 'latin1');
  throws(() => file.read(), /cluster: line 1: invalid UTF-8/);
});
