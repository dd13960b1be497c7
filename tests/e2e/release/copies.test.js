// Proves: programs that are copied as etcd's installers copy them run from the archive in /opt, lock their data
// directory, and refuse code that another user could have changed.
import { equal, match } from 'node:assert/strict';
import { chmodSync, chownSync, copyFileSync, renameSync, statSync, symlinkSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { apiVersion } from '../../../dist/base/version.js';
import { shellBlocksOf } from '../../harness/manual.js';
import { outputOf, run } from '../../harness/processes.js';
import { archiveFolder, artifact, freshDebian } from '../../harness/release-artifacts.js';
import { backupFlags, checkBackups } from './checks.js';
import { Container } from './container.js';
import { sandboxed } from './sandbox.js';

const root = freshDebian({ after });
const env = { PATH: '/usr/local/bin:/usr/bin' };
const system = { root, env, user: '1000:1000' };
const folder = `/opt/${basename(archiveFolder)}`;

copyFileSync(artifact('tar.gz'), join(root, basename(artifact('tar.gz'))));
// apt has no network here.
copyFileSync(join(archiveFolder, 'lib/libatomic.so.1'), join(root, 'usr/lib/libatomic.so.1'));
const steps = shellBlocksOf('install.md')
  .get('Installers that copy the programs')
  .join('')
  .replace(/^apt .*/m, '');
const etcdArchive = `etcd-v${apiVersion}-linux-amd64`;
const installer = `tar -xzf ${etcdArchive}.tar.gz -C /tmp; cp /tmp/${etcdArchive}/etcd* /usr/local/bin`;
await outputOf(sandboxed({ root, env }, ['sh', '-ec', steps + installer]));

async function refusal() {
  const { code, stderr } = await run(sandboxed(system, ['etcdctl', 'version']));
  equal(code, 1);
  return stderr;
}

test('a copy serves, keeps a member in another network out of its data, and starts its threads and processes', async (t) => {
  const args = ['etcd', '--data-dir=/tmp/saved/data'];
  const member = await new Container(t, system, [...args, ...backupFlags('/tmp/saved')]).ready();
  const second = new Container(t, { ...system, address: '10.20.30.1' }, args);
  equal(await second.process.ended(), 1);
  match(second.process.stderr, /is in use by/);
  await checkBackups(member, '/tmp/saved');
});

test('an installer can extract one program alone', async () => {
  const script = `cd $(mktemp -d); tar -xzf /${etcdArchive}.tar.gz ${etcdArchive}/etcdctl; ${etcdArchive}/etcdctl version`;
  match(await outputOf(sandboxed(system, ['sh', '-ec', script])), /ctl version: /);
});

test('a copy refuses a file or folder that another user owns or can write', async () => {
  for (const path of ['/opt', folder, `${folder}/quorate`, `${folder}/lib/node_modules/yaml/package.json`]) {
    const place = join(root, path);
    const { mode } = statSync(place);
    for (const open of [() => chmodSync(place, mode | 0o020), () => chownSync(place, 1001, 0)]) {
      open();
      match(await refusal(), new RegExp(`: ${path} must belong to root`));
      chownSync(place, 0, 0);
      chmodSync(place, mode);
    }
  }
});

test('a copy does not use another release, even through a link', async () => {
  renameSync(join(root, folder), join(root, 'opt/quorate-99.0.0-linux-amd64'));
  symlinkSync('quorate-99.0.0-linux-amd64', join(root, folder));
  match(await refusal(), /must not be a link/);
  unlinkSync(join(root, folder));
  match(await refusal(), /unpack quorate-\S+ into \/opt as root/);
});
