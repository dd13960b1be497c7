// Proves: `doctor` finds expiring and expired certificates, a wrong clock and a missing compaction, of Quorate and of
// Go's etcd. It and the dashboard tell of a repair.
import { doesNotMatch, equal, match } from 'node:assert/strict';
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const inHours = (hours) => new Date(Date.now() + hours * 3_600_000);

test('certificates', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const { members } = await startCluster(t, {
    programs: ['quorate', 'quorate', 'etcd'],
    certificates,
    flags: ['--peer-cert-allowed-cn=m1,m2,m3'],
  });
  const reissue = ({ name }, notAfter) => certificates.issue(name, { hosts: ['127.0.0.1'], notAfter });
  function doctor(member, { user = 'good', ca = 'authority' } = {}) {
    const files = { cacert: `${ca}.crt`, cert: `${user}.crt`, key: `${user}.key` };
    const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${certificates.path(name)}`);
    return run(commandOf('quoratectl', 'doctor', `--endpoints=${member.url}`, ...flags));
  }
  doesNotMatch((await doctor(members[0])).stdout, /certificate/);

  for (const member of members.slice(1)) reissue(member, inHours(24));
  certificates.issue('soon', { notAfter: inHours(72) });
  const { stdout: soon } = await doctor(members[0], { user: 'soon' });
  match(soon, /A certificate of m2, m3 expires in 24 h\. It is set by --cert-file, --peer-cert-file\./);
  match(soon, /Your certificate in --cert expires in 3 days/);

  for (const member of members.slice(1)) reissue(member, inHours(-48));
  certificates.issueToClients();
  const [others, itself, own, foreign] = await Promise.all([
    doctor(members[0]),
    doctor(members[2]),
    doctor(members[0], { user: 'expired' }),
    doctor(members[0], { ca: 'self-signed' }),
  ]);
  match(others.stdout, /A certificate of m2, m3 expired 2 days ago/);
  match(itself.stderr, /A certificate of https:\S+ expired 2 days ago/);
  match(own.stderr, /Your certificate in --cert expired \d+ days ago/);
  match(foreign.stderr, /the TLS handshake fails: .*unknown authority/);
  for (const { code, stdout, stderr } of [others, itself, own, foreign]) {
    equal(code, 1);
    doesNotMatch(stdout + stderr, /start (it|a member|the members)/i);
  }
});

for (const program of ['quorate', 'etcd'])
  test(`a missing compaction of ${program}, and the command that mends it`, async (t) => {
    const member = await startMember(t, { program });
    const etcd = member.connect();
    for (let round = 0; round < 21; round++) await Promise.all(Array.from({ length: 500 }, () => etcd.put('a', 'b')));
    const ctl = (...words) => run(commandOf('quoratectl', `--endpoints=${member.url}`, ...words));
    const { code, stdout } = await ctl('doctor');
    equal(code, 0);
    match(stdout, /Old revisions are not being compacted\. At least 10,499 are retained/);
    await ctl(.../quoratectl --endpoints=.* (compaction \d+)/.exec(stdout)[1].split(' '));
    doesNotMatch((await ctl('doctor')).stdout, /compacted/);
    match((await ctl('top')).stdout, /\ndefault +\d+% +\d+ MB/);
  });

test('a member that waits to be repaired', async (t) => {
  const cluster = await startCluster(t);
  const [seeing, gone, damaged] = cluster.members;
  await damaged.connect().put('a', 'x'.repeat(1000));
  await damaged.stop();
  const folder = join(damaged.dataDir, 'member', 'wal');
  const segment = readdirSync(folder).find((name) => name.endsWith('.wal'));
  const file = openSync(join(folder, segment), 'r+');
  writeSync(file, 'damage', 60);
  closeSync(file);
  // A member that has lost its log waits until it has heard from enough others.
  await gone.stop();
  await waitFor('the leader to step down', async () => (await seeing.metric('etcd_server_has_leader')) === 0);
  cluster.start(damaged);
  await waitFor('the repair', async () => (await damaged.metric('quorate_repair_in_progress')) === 1);
  await waitFor('the dashboard to see the repair', async () => {
    const { members } = await (await fetch(`${seeing.url}/quorate/cluster?seconds=0`)).json();
    return members.find(({ name }) => name === 'm3').repair?.phase === 'waiting';
  });
  const doctor = ({ url }) => run(commandOf('quoratectl', 'doctor', `--endpoints=${url}`));
  const [other, own] = await Promise.all([doctor(seeing), doctor(damaged)]);
  match(other.stdout, /m3 is repairing its data\. It is waiting for/);
  doesNotMatch(other.stdout, /No response from m3|m3 is running/);
  match(own.stderr, /is repairing its data \(waiting: /);
});

test('a clock that is off, without backups and beside a member of etcd', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate', 'etcd'] });
  const [first, second] = cluster.members;
  const doctor = async () => (await run(commandOf('quoratectl', 'doctor', `--endpoints=${first.url}`))).stdout;
  const offsets = () => first.series('quorate_peer_clock_offset_seconds');
  await waitFor('both clocks', async () => (await offsets()).length === 2);
  doesNotMatch(await doctor(), /clock/);

  await second.stop();
  const library = await outputOf(['faketime', '-m', '-f', '+0', 'printenv', 'LD_PRELOAD']);
  const faked = { FAKETIME: '+5', FAKETIME_DONT_FAKE_MONOTONIC: '1', FAKETIME_FORCE_MONOTONIC_FIX: '0' };
  Object.assign(second.env, { LD_PRELOAD: library.trim(), ...faked });
  await cluster.start(second).ready();
  await waitFor('the finding', async () => (await doctor()).includes('The clock on m2 differs from the other members'));
});
