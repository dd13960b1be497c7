// Proves: steps from runbooks and deployments that cannot work say so, and name the remedy.

import { deepEqual, doesNotMatch, equal, match, notEqual, throws } from 'node:assert/strict';
import {
  closeSync,
  copyFileSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { folderPlace, untilSaved } from '../harness/backup-places.js';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { Member, startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const ctl = (member, ...words) => run(commandOf('quoratectl', `--endpoints=${member.url}`, ...words));
const restoreFlags = ({ name, dataDir, peerUrl }, initialCluster) => [
  ...[`--name=${name}`, `--data-dir=${dataDir}`],
  ...[`--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=${initialCluster}`],
];

test('member/snap/db of a converted directory cannot be copied, but the whole directory can', async (t) => {
  const member = await startMember(t, { program: 'etcd' });
  await member.connect().put('a', 'b');
  await Object.assign(member, { program: 'quorate' }).restart();
  const database = join(member.dataDir, 'member/snap/db');
  throws(() => readFileSync(database), /EISDIR/);
  notEqual((await run(['cp', database, join(tempDir(t), 'copy')])).code, 0);
  // Release 0.2.0 had a text in that place, which a script could copy.
  const oldCopy = join(tempDir(t), 'copy');
  writeFileSync(oldCopy, 'This is not a database: Quorate has converted this data directory');
  for (const path of [database, oldCopy])
    match((await run(commandOf('quorateutl', 'snapshot', 'status', path))).stderr, /quoratectl snapshot save/);
  await member.stop();
  // kubeadm copies a directory in this way.
  for (const name of readdirSync(member.dataDir, { recursive: true })) {
    const path = join(member.dataDir, name);
    if (!lstatSync(path).isDirectory()) closeSync(openSync(path));
  }
  await outputOf(commandOf('quorateutl', 'verify', '--data-dir', member.dataDir));
  for (const program of ['etcd-3.5', 'etcd'])
    equal(await Object.assign(member, { program }).start().process.ended(), 2);
  await Object.assign(member, { program: 'quorate' }).start().ready();
  equal((await member.connect().list({ prefix: 'a' })).pairs.length, 1);
});

test('a backup that is put in place of member/snap/db is reported and kept', async (t) => {
  const member = await startMember(t);
  const [file, snap] = [join(tempDir(t), 'backup.db'), join(member.dataDir, 'member/snap')];
  await ctl(member, 'snapshot', 'save', file);
  await member.connect().put('newer', '');
  await member.stop();
  copyFileSync(file, join(snap, 'db'));
  equal(await member.start().process.ended(), 1);
  match(member.process.stderr, /is a snapshot file/);
  const database = readFileSync(join(snap, 'db')).subarray(0, -32);
  writeFileSync(join(snap, 'db'), database);
  await member.start().ready();
  const [kept] = /db\.ignored-\d+/.exec(member.process.stderr);
  deepEqual(readFileSync(join(snap, kept)), database);
});

test('a member that is forced alone at a new address is told to update it', async (t) => {
  const old = await startMember(t);
  await old.stop();
  const moved = await startMember(t, { dataDir: old.dataDir, flags: ['--force-new-cluster'] });
  const [, command] = /quoratectl --endpoints=.* (member update .*)/.exec((await ctl(moved, 'doctor')).stdout);
  match(moved.process.stderr, new RegExp(command));
  equal((await ctl(moved, ...command.split(' '))).code, 0);
  doesNotMatch((await ctl(moved, 'doctor')).stdout, /peer URL/);
});

test('doctor names a peer certificate that the others reject', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const flags = ['--peer-cert-allowed-cn=m1,m2,m3'];
  const [first, , last] = (await startCluster(t, { certificates, flags })).members;
  certificates.issueToClients();
  const flagsOf = (files) => Object.entries(files).map(([flag, name]) => `--${flag}=${certificates.path(name)}`);
  const doctor = () => ctl(first, 'doctor', ...flagsOf({ cacert: 'authority.crt', cert: 'good.crt', key: 'good.key' }));
  await last.stop();
  last.flags = flagsOf({ 'peer-cert-file': 'foreign.crt', 'peer-key-file': 'foreign.key' });
  last.start();
  await waitFor('the rejection', async () => (await first.series('quorate_peer_certificate_rejected')).length > 0);
  const { stdout } = await doctor();
  match(stdout, /The peer certificate of m3 is rejected by m1/);
  doesNotMatch(stdout, /http:\/\/|Start it|member remove/);
  last.flags = flags;
  await last.restart();
  await waitFor('the finding to end', async () => !(await doctor()).stdout.includes('certificate'));
});

test('a member that is restored alone says so once, and exits', async (t) => {
  const [first, , last] = (await startCluster(t)).members;
  const file = join(tempDir(t), 'backup.db');
  await ctl(first, 'snapshot', 'save', file);
  await last.stop();
  for (const initialCluster of [last.initialCluster, `${last.name}=${last.peerUrl}`]) {
    rmSync(last.dataDir, { recursive: true });
    await outputOf(commandOf('quorateutl', 'snapshot', 'restore', file, ...restoreFlags(last, initialCluster)));
    equal(await last.start().process.ended(), 1);
    equal(last.process.stderr.match(/the other members still run|ID mismatch/g).length, 1);
  }
  const unlisted = await Member.create(t, { name: 'unlisted' });
  const founders = `${last.initialCluster},${unlisted.initialCluster}`;
  await outputOf(commandOf('quorateutl', 'snapshot', 'restore', file, ...restoreFlags(unlisted, founders)));
  equal(await unlisted.start().process.ended(), 1);
  match(unlisted.process.stderr, /the other members still run/);
});

test('a standing restore replaces no data, takes late members along, and is not repeated', async (t) => {
  const place = folderPlace(t);
  const flags = [...place.flags, '--backup-interval=100ms'];
  const old = await startMember(t, { flags });
  await old.connect().put('a', 'b');
  await untilSaved(old);
  await old.stop();
  const members = [];
  for (const name of 'abc') members.push(await Member.create(t, { name, flags }));
  const all = members.map(({ initialCluster }) => initialCluster).join();
  const location = flags.find((flag) => flag.startsWith('--backup-to=')).split('=')[1];
  const restore = (member, cluster = all) =>
    run(
      commandOf('quorateutl', 'backup', 'restore-once', location, '--deployment=db', ...restoreFlags(member, cluster)),
    );
  match((await restore(old, old.initialCluster)).stderr, /has data from before this restore/);

  const [a, b, late] = members;
  for (const member of [a, b]) match((await restore(member)).stdout, /^Restored revision 2 /);
  await Promise.all([a, b].map((member) => member.start().ready()));
  await a.connect().put('since', '');
  await waitFor('a new chain', () => readdirSync(location).length === 3);
  match((await restore(late)).stdout, /^Restored revision 2 /);
  await late.start().ready();
  deepEqual(
    (await late.connect().list({ prefix: '' })).pairs.map(({ key }) => key),
    ['a', 'since'],
  );

  await late.stop();
  match((await restore(late)).stdout, /keeps its data/);
  rmSync(late.dataDir, { recursive: true });
  match((await restore(late)).stdout, /has already been performed/);
  deepEqual(readdirSync(join(late.dataDir, 'member')), ['restored']);
  late.initialCluster = `${late.name}=${late.peerUrl}`;
  equal(await late.start().process.ended(), 1, 'it founds no empty cluster');
});
