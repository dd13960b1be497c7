// Proves: names resolve where they do for etcdctl, and a name that gets no answer delays nothing else.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { tempDir } from '../../harness/scope.js';
import { canPut, namedMember, serveNames, start, untilPut, writeNameFiles } from './machine.js';

const [right, wrong] = ['127.0.0.1', '127.0.0.2'];
/** With these, whoever waits for a silent name fails its test. */
const patient = { 'resolv.conf': 'nameserver 127.0.0.1\noptions timeout:30 attempts:5' };

test('the files decide which address a name has', async (t) => {
  const { port } = await startMember(t);
  await serveNames(t, {
    'a.test': [right],
    'b.test': [wrong],
    'b.test.svc': [right],
    'c.test': [wrong],
    'd.svc': [right],
  });
  const cases = [
    [{}, { 'A.test': true, 'a.test.': true, d: false, 127.1: false, '[::FFFF:7F00:1]': true }],
    [{ 'resolv.conf': 'search x svc\noptions ndots:2' }, { d: true, 'd.': false, 'b.test': true, 'b.test.': false }],
    [{ 'resolv.conf': 'nameserver 127.0.0.9\nnameserver 127.0.0.1\ndomain svc' }, { d: true, 'b.test': false }],
    [{ hosts: `${right} C.test` }, { 'c.test': true, 'c.test.': true }],
    [
      { hosts: `${right} c.test e.test`, 'nsswitch.conf': 'hosts: dns files' },
      { 'c.test': false, 'e.test': true },
    ],
  ];
  for (const [files, expected] of cases) {
    writeNameFiles(files);
    const outcomes = async (program) => {
      const put = async (host) => [host, await canPut(program, [`--endpoints=http://${host}:${port}`])];
      return Object.fromEntries(await Promise.all(Object.keys(expected).map(put)));
    };
    const [etcd, quorate] = await Promise.all(['etcd', 'quorate'].map(outcomes));
    deepEqual({ etcd, quorate }, { etcd: expected, quorate: expected });
  }
});

test('two members keep their quorum while DNS ignores the third, and all reverse lookups', async (t) => {
  writeNameFiles({ ...patient, hosts: '' });
  const records = { 'gone.test': 'silent', '1.0.0.127.in-addr.arpa': 'silent', 'm3.test': 'silent' };
  await serveNames(t, { ...records, 'm1.test': [right], 'm2.test': [right] });
  const cluster = { size: 3, dir: tempDir(t), certificates: new Certificates(tempDir(t)) };
  const [, second] = [1, 2].map((number) => start(t, ['quorate', ...namedMember(number, cluster)]));
  await untilPut('quorate', ['--endpoints=127.0.0.1:2001']);
  await second.stop('SIGKILL');
  start(t, ['quorate', ...namedMember(2, cluster)]);
  await untilPut('quorate', ['--endpoints=127.0.0.1:2002']);
});

test('members connect although each answer takes longer than their dial timeout', async (t) => {
  writeNameFiles(patient);
  await serveNames(t, { 'm1.test': [right], 'm2.test': [right] }, 7000);
  const cluster = { size: 2, dir: tempDir(t) };
  for (const number of [1, 2]) start(t, ['quorate', ...namedMember(number, cluster)]);
  await untilPut('quorate', ['--endpoints=127.0.0.1:2001']);
});

test('a running member notices a change of the hosts file', async (t) => {
  writeNameFiles();
  const cluster = { size: 2, dir: tempDir(t) };
  for (const number of [1, 2]) start(t, ['quorate', ...namedMember(number, cluster)]);
  equal(await canPut('quorate', ['--endpoints=127.0.0.1:2001']), false);
  writeNameFiles({ hosts: `${right} m1.test m2.test` });
  await untilPut('quorate', ['--endpoints=127.0.0.1:2001']);
});

test('clients and proxies use the endpoint whose name resolves', async (t) => {
  writeNameFiles(patient);
  const { port } = await startMember(t);
  await serveNames(t, { 'x.test': 'silent', 'y.test': 'silent', 'z.test': 'silent', 'a.test': [right] });
  const endpoints = ['x', 'y', 'z', 'a'].map((name) => `${name}.test:${port}`).join();
  start(t, ['quorate', 'grpc-proxy', 'start', `--endpoints=${endpoints}`, '--listen-addr=127.0.0.1:4001']);
  start(t, ['quorate', 'gateway', 'start', `--endpoints=${endpoints}`, '--listen-addr=127.0.0.1:4002']);
  for (const each of [endpoints, '127.0.0.1:4001', '127.0.0.1:4002'])
    await untilPut('quorate', [`--endpoints=${each}`]);
  const program = `
    const { connect } = await import('${new URL('../../../dist/client/index.js', import.meta.url)}');
    const etcd = connect('${endpoints}', { order: 'given' });
    await etcd.put('a', '2');
    await etcd.close();`;
  // It also ends, although lookups are still waiting.
  await outputOf([process.execPath, '--input-type=module', '-e', program], { timeoutMs: 25_000 });
});
