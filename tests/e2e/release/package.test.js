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
import { after, test } from 'node:test';
import { connect } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { Certificates } from '../../harness/certificates.js';
import { outputOf, run } from '../../harness/processes.js';
import { debFile, debianEtcdPackages, freshDebian } from '../../harness/release-artifacts.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { checkMember } from './checks.js';
import { InstalledSystem, PATH, unit } from './installed-system.js';
import { sandboxed } from './sandbox.js';

const system = new InstalledSystem(freshDebian({ after }));
const { root, path, read, idsOf } = system;
const debs = [debFile, ...debianEtcdPackages()].map((from, i) => ({ from, to: `/mnt/${i}.deb` }));
const asRoot = (...args) => outputOf(sandboxed({ root, env: { PATH }, mounts: debs }, args));
const systemctlCalls = (...args) => system.systemctlCalls(() => asRoot('dpkg', ...args));
const settings = '/etc/default/quorate';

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
  const member = await system.startService(t);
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
  const member = await system.startService(t);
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
  const member = await system.startService(t);
  notEqual(await member.exec('quoratectl', 'get', 'greeting'), '');
});
