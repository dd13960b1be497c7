// Proves: with the real `rpm`, the package installs the Debian package's programs, its unit's command runs a member as the
// system user, an upgrade keeps the settings, and removing it keeps the data.
//
// The system is a Debian without Node, so rpm cannot check the dependencies. systemd does not run here either: the test
// starts the unit's command itself, and records what the package asks of systemctl.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { appendFileSync, existsSync, readdirSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { rpmName, writeRpm } from '../../../tools/release/rpm.js';
import { hostTarget, version } from '../../../tools/release/targets.js';
import { outputOf } from '../../harness/processes.js';
import { debFile, freshDebian, rpmFile } from '../../harness/release-artifacts.js';
import { tempDir } from '../../harness/scope.js';
import { checkMember } from './checks.js';
import { InstalledSystem } from './installed-system.js';

const system = new InstalledSystem(freshDebian({ after }));
const settings = '/etc/default/quorate';
const rpm = (...args) => outputOf(['rpm', `--root=${system.root}`, '--dbpath=/var/lib/rpm', ...args]);
const callsOf = (...args) => system.systemctlCalls(() => rpm('--nodeps', ...args));

const debianFiles = tempDir({ after });
await outputOf(['dpkg-deb', '--extract', debFile, debianFiles]);

test("it installs the Debian package's files, and starts nothing", async () => {
  deepEqual(await callsOf('--install', rpmFile), ['daemon-reload']);
  equal(await rpm('--verify', '--nodeps', 'quorate'), '');
  for (const folder of ['/usr/lib/systemd/system/quorate.service', '/usr/share/doc/quorate/docs'])
    await outputOf(['diff', '--recursive', '--no-dereference', join(debianFiles, folder), system.path(folder)]);
  const [ofDebian, ofRpm] = [join(debianFiles, '/usr/lib/quorate'), system.path('/usr/lib/quorate')];
  deepEqual(readdirSync(ofRpm).sort(), [...readdirSync(ofDebian), 'bin'].sort());
  for (const name of readdirSync(ofDebian)) {
    const links = name === 'quorate' ? [] : ['--no-dereference'];
    await outputOf(['diff', '--recursive', ...links, join(ofDebian, name), join(ofRpm, name)]);
  }
  match(system.read('/usr/share/licenses/quorate/LICENSE'), /Apache License/);
  const { uid, gid, mode } = statSync(system.path('/var/lib/quorate'));
  deepEqual([uid, gid, mode & 0o777], [...system.idsOf('quorate'), 0o700]);
  ok(uid > 0 && uid < 1000);
});

test('SELinux labels the executable as a program, under each of its names', () => {
  // The reference policy's rule for bin_t. Other files in /usr/lib get lib_t.
  const programs = /^\/usr\/lib\/(.*\/)?bin(\/.*)?$/;
  for (const path of ['/usr/bin/quorate', '/usr/lib/quorate/quorate', '/usr/lib/quorate/etcd'])
    match(realpathSync(system.path(path)).slice(realpathSync(system.root).length), programs);
});

test('it asks for the libraries that the executable needs', async () => {
  const stdout = await outputOf(['rpm', '--query', '--package', '--requires', rpmFile]);
  for (const line of ['glibc >= 2.34', 'libgcc', 'libstdc++ >= 11', 'shadow-utils'])
    ok(stdout.split('\n').includes(line), stdout);
});

test('the service runs a member', async (t) => {
  const member = await system.startService(t);
  await checkMember(member, { etcdctl: '/usr/lib/quorate/etcdctl', url: 'http://localhost:2379' });
  equal(await member.stop(), 0);
});

test('an upgrade replaces the files, keeps the settings and restarts the service', async (t) => {
  const [output, target, older] = [tempDir(t), hostTarget(), `${version.replace(/-.*/, '')}-0`];
  writeFileSync(join(debianFiles, 'usr/lib/quorate/lib/outdated'), '');
  writeRpm(debianFiles, { target, version: older, output, quick: true });
  await callsOf('--upgrade', '--oldpackage', join(output, rpmName(older, target)));
  ok(existsSync(system.path('/usr/lib/quorate/lib/outdated')));

  appendFileSync(system.path(settings), 'ETCD_LOG_LEVEL=info\n');
  deepEqual(await callsOf('--upgrade', rpmFile), ['daemon-reload', 'try-restart quorate.service']);
  equal(await rpm('--query', '--queryformat=%{VERSION}', 'quorate'), version.replaceAll('-', '~'));
  ok(!existsSync(system.path('/usr/lib/quorate/lib/outdated')));
  match(system.read(settings), /^ETCD_LOG_LEVEL=info$/m);
});

test('removing it stops the service, and keeps the data and the settings', async (t) => {
  deepEqual(await callsOf('--erase', 'quorate'), ['stop quorate.service', 'disable quorate.service', 'daemon-reload']);
  ok(!existsSync(system.path('/usr/lib/quorate')));
  await callsOf('--install', rpmFile);
  match(system.read(settings), /^ETCD_LOG_LEVEL=info$/m);
  const member = await system.startService(t);
  match(await member.exec('quoratectl', 'get', 'greeting'), /^greeting\n/);
});
