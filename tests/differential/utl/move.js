/**
 * `node tests/differential/utl/move.js [KEYS]`: fills a Go etcd, by default with a million keys, adopts its data directory, serves it
 * with Quorate, exports it, and serves it with Go again. Nothing may be lost. This takes some minutes, so the suite `utl`
 * does it with fewer keys.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DataDirectories } from './directories.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-move-'));
try {
  await new DataDirectories(work).moveThereAndBack(Number(process.argv[2] ?? 1_000_000));
} finally {
  rmSync(work, { recursive: true, force: true });
}
