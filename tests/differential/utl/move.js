/**
 * `node tests/differential/utl/move.js [KEYS]`: fills a Go etcd, by default with a million keys, adopts its data directory, serves it
 * with Quorate, exports it, and serves it with Go again. Nothing may be lost. This takes some minutes, so the suite `utl`
 * does it with fewer keys.
 */

import { processScope, tempDir } from '../../harness/scope.js';
import { DataDirectories } from './directories.js';

await new DataDirectories(tempDir(processScope)).moveThereAndBack(Number(process.argv[2] ?? 1_000_000));
