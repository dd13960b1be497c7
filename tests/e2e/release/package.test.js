// Proves: on a Debian without Node, the package installs next to Debian's etcd, its unit's command runs a member as the
// system user, an upgrade keeps the settings, and neither removing nor purging it deletes the data.
//
// systemd does not run here. The test starts the unit's command itself, and records what the package asks of systemctl.

import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { once } from 'node:events';
import {
  appendFileSync,
  chownSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { Certificates } from '../../harness/certificates.js';
import { outputOf, run } from '../../harness/processes.js';
import { debFile, debianEtcdPackages, freshDebian } from '../../harness/release-artifacts.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { checkMember } from './checks.js';
import { Container } from './container.js';
import { sandboxed } from './sandbox.js';

const root = freshDebian({ after });
const path = (name) => join(root, name);
const read = (name) => readFileSync(path(name), 'utf8');
const PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
const debs = [debFile, ...debianEtcdPackages()].map((from, i) => ({ from, to: `/mnt/${i}.deb` }));
const asRoot = (...args) => outputOf(sandboxed({ root, env: { PATH }, mounts: debs }, args));
const settings = '/etc/default/quorate';
const unit = '/usr/lib/systemd/system/quorate.service';

const entriesOf = (text) =>
  Object.fromEntries([...text.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
const idsOf = (user) => new RegExp(`^${user}:x:(\\d+):(\\d+):`, 'm').exec(read('/etc/passwd')).slice(1).map(Number);

function startService(t) {
  const { ExecStart, EnvironmentFile, User, WorkingDirectory } = entriesOf(read(unit));
  const env = { PATH, ...entriesOf(read(EnvironmentFile)) };
  const args = ExecStart.split(' ').flatMap((word) =>
    word.startsWith('$') ? (env[word.slice(1)]?.split(' ') ?? []) : word,
  );
  return new Container(t, { root, env, user: idsOf(User).join(':'), cwd: WorkingDirectory }, args).ready();
}

/** The commands that a run of dpkg gives to systemd, on a machine where the service runs. */
async function systemctlCalls(...args) {
  mkdirSync(path('/run/systemd/system'), { recursive: true });
  const script =
    '#!/bin/sh\ncase "$*" in *is-enabled*) echo enabled ;; *is-active* | show*) ;; *) echo "$*" >>/calls ;; esac\n';
  writeFileSync(path('/usr/bin/systemctl'), script, { mode: 0o755 });
  writeFileSync(path('/calls'), '');
  await asRoot('dpkg', ...args);
  return read('/calls')
    .replace(/--\S+ /g, '')
    .trim()
    .split('\n');
}

test("it installs next to Debian's etcd, and starts nothing", async () => {
  deepEqual(await systemctlCalls('--install', debs[0].to), ['daemon-reload']);
  await asRoot('dpkg', '--unpack', ...debs.slice(1).map(({ to }) => to));
  equal(await asRoot('dpkg', '--verify', 'quorate'), '');
  const { uid, gid, mode } = statSync(path('/var/lib/quorate'));
  deepEqual([uid, gid, mode & 0o777], [...idsOf('quorate'), 0o700]);
  ok(uid > 0 && uid < 1000);
});

test('it has manual pages, the changelog and the licences', async () => {
  const unzipped = (name) => gunzipSync(readFileSync(path(name))).toString();
  const expected = {
    quorate: /--quota-backend-bytes/,
    quoratectl: /member add <memberName>/,
    quorateutl: /--bump-revision/,
  };
  for (const [name, text] of Object.entries(expected)) {
    const input = unzipped(`/usr/share/man/man1/${name}.1.gz`);
    const { stdout, stderr } = await run(['groff', '-man', '-Tutf8', '-P-cbou', '-ww', '-Wbreak'], { input });
    equal(stderr, '');
    match(stdout, text);
  }
  match(unzipped('/usr/share/doc/quorate/changelog.gz'), /### Before you upgrade/);
  for (const text of [/Copyright Node\.js contributors/, /koffi/, /GCC RUNTIME LIBRARY EXCEPTION/])
    match(read('/usr/share/doc/quorate/copyright'), text);
});

test('systemd accepts the unit', async () => {
  const { code, stderr } = await run([
    'systemd-analyze',
    'verify',
    `--root=${root}`,
    '--recursive-errors=no',
    path(unit),
  ]);
  deepEqual([code, stderr], [0, '']);
});

test('the service runs a member', async (t) => {
  const member = await startService(t);
  await checkMember(member, { etcdctl: '/usr/lib/quorate/etcdctl', url: 'http://localhost:2379' });
  equal(await member.stop(), 0);
  ok(existsSync(path('/var/lib/quorate/member/wal')));
});

test('the service takes a renewed certificate without a restart', async (t) => {
  const before = read(settings);
  t.after(() => writeFileSync(path(settings), before));
  const certificates = new Certificates(tempDir(t));
  const renew = () => {
    const issued = certificates.issue('member');
    mkdirSync(path('/etc/quorate'), { recursive: true });
    for (const ending of ['crt', 'key']) {
      const file = path(`/etc/quorate/tls.${ending}`);
      rmSync(file, { force: true });
      writeFileSync(file, readFileSync(`${issued}.${ending}`), { mode: 0o640 });
      chownSync(file, 0, idsOf('quorate')[1]);
    }
  };
  const served = async () => {
    const socket = connect({ port: 2379, host: '127.0.0.1', rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { fingerprint256 } = socket.getPeerCertificate();
    socket.destroy();
    return fingerprint256;
  };
  renew();
  const urls =
    'DAEMON_ARGS=--listen-client-urls=https://127.0.0.1:2379 --advertise-client-urls=https://127.0.0.1:2379\n';
  writeFileSync(path(settings), before.replace(/^#(ETCD_(CERT|KEY)_FILE)/gm, '$1') + urls);
  const member = await startService(t);
  const first = await served();
  renew();
  await waitFor('the new certificate', async () => (await served()) !== first);
  await member.stop();
});

test('an upgrade keeps the settings and restarts the service', async () => {
  appendFileSync(path(settings), 'ETCD_LOG_LEVEL=info\n');
  deepEqual(await systemctlCalls('--install', debs[0].to), ['daemon-reload', 'try-restart quorate.service']);
  match(read(settings), /^ETCD_LOG_LEVEL=info$/m);
});

test('removing and purging keep the data', async (t) => {
  deepEqual(await systemctlCalls('--remove', 'quorate'), ['stop quorate.service', 'daemon-reload']);
  deepEqual([settings, '/usr/lib/quorate'].map(path).map(existsSync), [true, false]);
  await asRoot('dpkg', '--purge', 'quorate');
  ok(!existsSync(path(settings)));
  await asRoot('dpkg', '--install', debs[0].to);
  const member = await startService(t);
  notEqual(await member.exec('quoratectl', 'get', 'greeting'), '');
});
