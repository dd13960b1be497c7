// Proves: the advice after a failed start fits its cause.
import { match } from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { NotAuthorized } from '../../host/bootstrap/replacement/admin-client.js';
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
  match(adviceOn(new NotAuthorized('permission denied').message), /use v2's root/);
  match(adviceOn('something else'), /recovery\.md/);
});

test('the names of directories and members do not decide the advice', () => {
  for (const dir of ['/srv/etcd-tls', 'tls', '/srv/my.key']) {
    for (const error of [
      `cannot access data directory: open ${dir}/.touch: permission denied`,
      `open ${resolve(dir)}/member/wal/0.wal: permission denied`,
      `open ${dir}: permission denied`,
    ])
      match(startAdvice(error, dir), /^make the server's user the owner/, error);
    match(startAdvice(`mkdir ${dir}: read-only file system`, '/data', dir), /--wal-dir/);
    match(startAdvice(`open ${dir}/server.key: permission denied`, dir), /TLS flags/);
  }
  match(adviceOn('cannot access data directory: mkdir /tls: permission denied'), /^make the server's user/);
  for (const name of ['tls-1', 'learner'])
    match(adviceOn(`couldn't find local name "${name}" in the initial cluster configuration`), /^list every member/);
});

test('a member that cannot join is added only if it is missing', () => {
  match(adviceOn('error validating peerURLs {Name:tls}: member count is unequal'), /member list.*if this member is/);
  match(adviceOn('--replica cannot found a cluster: start it with --initial-cluster-state=existing'), /add --replica/);
  match(adviceOn('membership: too many learner members in cluster'), /--max-learners/);
});
