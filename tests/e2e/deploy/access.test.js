// Proves: the TLS examples work with the tutorial's users, and keep their certificates off the peer port. Settings that let
// users bypass their permissions keep working, and the log and `doctor` report them. The suite `helm-pods` tries the chart and the manifests.

import { doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, stringify } from 'yaml';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { Member, startMember } from '../../harness/member.js';
import { peerPortAccepts } from '../../harness/peer-port.js';
import { run } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { releasedProgram } from '../../harness/releases.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const warning = /peer port.* accepts clients' certificates/;
const read = (path) => readFileSync(join(root, path), 'utf8');
const doctor = async ({ url }, flags = [], cwd = undefined) => {
  const command = commandOf('quoratectl', 'doctor', `--endpoints=${url}`, '--dial-timeout=30s', ...flags);
  const { stdout, stderr } = await run(command, { cwd });
  match(stdout, /^Releases: Quorate/m, stderr);
  return stdout;
};
const asUser = ['--cacert=authority.crt', '--cert=good.crt', '--key=good.key'];
/** Each is a user, and the words of its command. */
const tutorialSteps = [...read('docs/tutorials/secure-cluster.md').matchAll(/^as (\w+ .*)/gm)].map(([, line]) =>
  line.split(' '),
);

/** Each returns the arguments of a member that has the example's TLS settings, with the files in `dir`, and `flags`. */
const examples = {
  'quorate.default'(member, dir, flags) {
    const [paragraph] = /^# TLS.*?\n\n/ms.exec(read('deploy/quorate.default').replaceAll('/etc/quorate', dir));
    member.env = Object.fromEntries([...paragraph.matchAll(/^#(\w+)=(.*)/gm)].map(([, ...entry]) => entry));
    return flags;
  },
  'quorate.yaml'(_, dir, flags) {
    const [comment] = /^# +client-transport.*/ms.exec(read('deploy/quorate.yaml').replaceAll('/etc/quorate', dir));
    const own = Object.fromEntries(flags.map((flag) => /^--(.*?)=(.*)/.exec(flag).slice(1)));
    writeFileSync(join(dir, 'quorate.yaml'), stringify({ ...own, ...parse(comment.replace(/^#/gm, '')) }));
    return [`--config-file=${join(dir, 'quorate.yaml')}`];
  },
  'kubernetes/tls-closed'(member, dir, flags) {
    const manifests =
      read('deploy/kubernetes/tls/quorate.yaml') + read('deploy/kubernetes/tls-closed/kustomization.yaml');
    const variables = manifests.matchAll(/name: (ETCD_\w*(?:CERT|KEY|CA)_\w+), value: "?([^" ]+)/g);
    member.env = Object.fromEntries([...variables].map(([, name, value]) => [name, value.replace('/tls/', `${dir}/`)]));
    return flags;
  },
  'tls.md'(_, dir, flags) {
    const [sections] = /^## TLS for clients.*^## Enable/ms.exec(read('docs/how-to/tls.md'));
    const words = sections.match(/^ {2}--(?!listen).*\w/gm).flatMap((line) => line.trim().split(' '));
    return [...flags, ...words.map((word) => (/\.(crt|key)$/.test(word) ? join(dir, word) : word))];
  },
};

for (const [name, argumentsOf] of Object.entries(examples))
  test(`the example in ${name}`, async (t) => {
    const certificates = new Certificates(tempDir(t));
    const member = await Member.create(t, { name: 'quorate-member', certificates });
    certificates.issue('quorate-member', { hosts: ['127.0.0.1', 'quorate-0.quorate-members'] });
    const files = { 'tls.crt': 'quorate-member.crt', 'tls.key': 'quorate-member.key', 'ca.crt': 'authority.crt' };
    for (const [to, from] of Object.entries(files)) copyFileSync(certificates.path(from), certificates.path(to));
    member.wrap = (command) => {
      const flags = command.filter((word) => /^--(name|data-dir|initial-cluster|\S+-urls)=/.test(word));
      return commandOf('quorate', ...argumentsOf(member, certificates.dir, flags));
    };
    await member.start().ready();
    equal(await peerPortAccepts(member.peerUrl, certificates.client('quorate-member')), true);
    equal(await peerPortAccepts(member.peerUrl, certificates.client('good')), false);
    doesNotMatch((await doctor(member, asUser, certificates.dir)) + member.process.stderr, warning);

    for (const user of ['root', 'shop']) certificates.issue(user);
    const as = (user, ...words) => {
      const files = ['--cacert=ca.crt', `--cert=${user}.crt`, `--key=${user}.key`];
      const command = commandOf('quoratectl', `--endpoints=${member.url}`, '--command-timeout=60s', ...files, ...words);
      return run(command, { cwd: certificates.dir });
    };
    ok(tutorialSteps.length > 5);
    for (const words of [...tutorialSteps, ['root', 'user', 'list']]) {
      const { code, stderr } = await as(...words);
      equal(code, 0, `${words.join(' ')}: ${stderr}`);
    }
    match((await as('shop', 'get', 'other')).stderr, /permission denied/);
  });

test('a cluster of the last release with one CA is upgraded, warned and closed, and keeps its quorum', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const { members } = await startCluster(t, { programs: Array(3).fill(releasedProgram), certificates });
  for (const flags of [[], ['--peer-cert-allowed-cn=m1,m2,m3']]) {
    const isOpen = flags.length === 0;
    for (const [i, member] of members.entries()) {
      await member.stop();
      const other = members.at(i - 1).connect();
      await waitFor('a write without that member', () => other.put('key', '').catch(() => false));
      await Object.assign(member, { program: 'quorate', flags }).restart();
      equal(await peerPortAccepts(member.peerUrl, certificates.client('good')), isOpen);
      equal(warning.test(member.process.stderr), isOpen);
    }
    equal(warning.test(await doctor(members[0], asUser, certificates.dir)), isOpen);
  }
});

test('v2 authentication is reported until v3 has it too', async (t) => {
  const member = await startMember(t, { flags: ['--enable-v2'] });
  const put = async (path, body) => ok((await fetch(`${member.url}/v2/auth/${path}`, { method: 'PUT', body })).ok);
  await put('users/root', '{"user":"root","password":"secret"}');
  doesNotMatch(await doctor(member), /v2/);
  await put('enable');
  await waitFor('the warning', () => member.process.stderr.includes('only the v2 API has authentication'));
  match(await doctor(member), /enabled for the v2 API, but not for v3/);
  for (const line of ['user add root:secret', 'auth enable'])
    equal(
      (await run(commandOf('quoratectl', `--endpoints=${member.url}`, '--user=root:secret', ...line.split(' ')))).code,
      0,
    );
  await waitFor('the metric', async () => (await member.metric('quorate_auth_v2_only')) === 0);
  equal(member.process.stderr.match(/only the v2 API/g).length, 1);
});
