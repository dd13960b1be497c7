// Proves: the advice after a failed start fits its cause.
import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { startAdvice } from './start-advice.js';

const adviceOn = (error: string) => startAdvice(error, '/data');

test('a full disk and missing permission have a way out', () => {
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
});

test('a port or a certificate that is denied is not blamed on the data directory', () => {
  match(adviceOn('listen tcp 127.0.0.1:80: bind: permission denied'), /--listen-/);
  match(adviceOn('open /etc/quorate/server.key: permission denied'), /TLS flags/);
});

test('a lost disk leads to a replacement, and an unknown cause to the manual', () => {
  match(adviceOn('member 8e9e05c52164694d has already been bootstrapped'), /--replace-lost-member/);
  match(adviceOn('something else'), /recovery\.md/);
});
