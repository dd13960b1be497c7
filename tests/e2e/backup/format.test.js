// Proves: a backup in format 1 still restores, plain and encrypted. `format-1.json` must never be written again.
import { deepEqual } from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { fingerprintOf } from '../../../dist/backup/fingerprint.js';
import { withBackup } from '../../../dist/cli/backup-reading.js';
import { tempDir } from '../../harness/scope.js';

const { keyFile, backups } = JSON.parse(readFileSync(new URL('format-1.json', import.meta.url), 'utf8'));

for (const [kind, { files, expected }] of Object.entries(backups)) {
  test(`a backup of format 1 restores: ${kind}`, async (t) => {
    const dir = tempDir(t);
    for (const [name, packed] of Object.entries(files)) {
      mkdirSync(dirname(join(dir, 'place', name)), { recursive: true });
      writeFileSync(join(dir, 'place', name), gunzipSync(Buffer.from(packed, 'base64')));
    }
    writeFileSync(join(dir, 'key'), keyFile);
    const source = { place: join(dir, 'place'), s3: {}, keyFile: kind === 'encrypted' ? join(dir, 'key') : '' };
    const output = { out() {}, err: (text) => t.diagnostic(text) };
    const found = await withBackup(source, { target: { kind: 'latest' } }, output, async ({ parts }) => {
      const { revision, hash, leases } = await fingerprintOf(parts);
      return { revision, hash, leases, users: parts.auth.users, old: parts.v2.valueOf('/old') };
    });
    deepEqual(found, expected);
  });
}
