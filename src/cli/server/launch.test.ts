// Proves: a member that cannot use its files says what to do, and says nothing of the kind about other faults.
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { fileAdvice } from './launch.js';

test('a full disk and missing permission have a way out', () => {
  const adviceOn = (error: string) => fileAdvice(error, '/data')['what-to-do'] ?? '';
  match(adviceOn('ENOSPC: no space left on device, write'), /^free up space on the disk of \/data/);
  match(
    adviceOn('open /data/member/snap/values/1.values: permission denied'),
    /^make the server's user the owner of all files in \/data/,
  );
  match(
    adviceOn('Permission denied: Attempting to setup locks'),
    /^make the server's user the owner of all files in \/data/,
  );
  match(adviceOn("EXDEV: cross-device link not permitted, rename '/data/a' -> '/data/b'"), /overlayfs: .* a volume$/);
  deepEqual(fileAdvice('unmatched member', '/data'), {});
});
