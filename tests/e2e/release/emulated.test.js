// Proves: under QEMU, the image of the other architecture starts a member, loads its native addons and serves etcdctl.
import { equal, match } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { hostTarget, targets } from '../../../tools/release/targets.js';
import { outputOf, TestProcess } from '../../harness/processes.js';
import { artifact, unpackImage } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const { arch, emulator } = targets.find((target) => target !== hostTarget());

test(`a member on ${arch}`, async (t) => {
  await outputOf(['ip', 'link', 'set', 'lo', 'up']);
  const dir = tempDir(t);
  unpackImage(artifact('oci.tar', arch), dir);
  const root = join(dir, 'image', 'rootfs');
  const emulated = (name, ...args) => [emulator, '-L', root, join(root, 'usr/local/bin', name), ...args];
  const member = new TestProcess(emulated('etcd', `--data-dir=${join(dir, 'data')}`, '--bcrypt-cost=4'));
  defer(t, () => member.stop('SIGKILL'));
  await waitFor('the member', () => !member.isRunning || member.stderr.includes('serving client traffic'));
  match(member.stderr, /serving client traffic/);
  const etcdctl = (...args) => outputOf(emulated('etcdctl', '--dial-timeout=60s', '--command-timeout=60s', ...args));
  await etcdctl('put', 'a', 'b');
  equal(await etcdctl('get', 'a'), 'a\nb\n');
  match(await etcdctl('user', 'add', 'alice:secret'), /created/);
  equal(await member.stop(), 'SIGTERM');
});
