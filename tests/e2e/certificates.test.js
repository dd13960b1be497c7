// Proves: every program judges certificates by Go's rules, on each of its TLS sides. It accepts a chain that only OpenSSL
// refuses, and refuses one that only OpenSSL accepts.
import { equal, match, notEqual, rejects } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { silentLogger } from '../../dist/base/logger.js';
import { connect } from '../../dist/client/index.js';
import { get } from '../../dist/net/http-client.js';
import { SecureDialing } from '../../dist/net/tls/secure-dialing.js';
import { writePem } from '../../dist/net/tls/x509/pem.js';
import { startCluster } from '../harness/cluster.js';
import { freePort, Member, startMember } from '../harness/member.js';
import { outputOf, run, TestProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const cases = JSON.parse(await outputOf(commandOf('certificates', '-count', '0')));
const pemOf = (list) =>
  list.map((each) => writePem({ label: 'CERTIFICATE', bytes: Buffer.from(each, 'base64') })).join('');
const [unusual, invalid] = ['leaf: for any purpose', 'root: only the usage of an authority'].map((wanted) =>
  cases.find(({ name }) => name === wanted),
);

/** Stands in for the harness's `Certificates`: everybody presents one chain, and trusts the roots of both. */
function filesOf(t, { presented, key }) {
  const dir = tempDir(t);
  const files = { cert: join(dir, 'cert'), key: join(dir, 'key'), ca: join(dir, 'ca') };
  writeFileSync(files.cert, pemOf(presented));
  writeFileSync(files.key, key);
  writeFileSync(files.ca, pemOf([...unusual.trusted, ...invalid.trusted]));
  const path = (name) => (name === 'authority.crt' ? files.ca : name.endsWith('.crt') ? files.cert : files.key);
  return { files, path, issue() {}, client: () => files };
}

const ask = (url, path, { files }) =>
  get(url, path, { timeoutMs: 60_000, dialing: new SecureDialing(files, silentLogger) });
const v3Flags = ({ files }) => [`--cacert=${files.ca}`, `--cert=${files.cert}`, `--key=${files.key}`];
const v2Flags = ({ files }) => [`--ca-file=${files.ca}`, `--cert-file=${files.cert}`, `--key-file=${files.key}`];
const v2 = { env: { ...process.env, ETCDCTL_API: '2' } };

function start(t, ...args) {
  const started = new TestProcess(commandOf('quorate', ...args));
  defer(t, () => started.stop('SIGKILL'));
  return started;
}

const answers = (url, path, certificates) =>
  waitFor(`${url}${path}`, () =>
    ask(url, path, certificates).then(
      ({ status }) => status === 200,
      () => false,
    ),
  );

test('a chain that only OpenSSL refuses serves members, proxies and clients', async (t) => {
  const certificates = filesOf(t, unusual);
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate', 'etcd'], certificates });
  const [{ url }] = cluster.members;
  await cluster.members[1].connect().put('greeting', 'hello');
  for (const program of ['quoratectl', 'etcdctl'])
    match(
      await outputOf(commandOf(program, ...v3Flags(certificates), `--endpoints=${url}`, 'get', 'greeting')),
      /hello/,
    );

  const proxy = `127.0.0.1:${await freePort()}`;
  // The gRPC proxy refuses to present a certificate with a common name.
  const nameless = cases.find(({ name }) => name === 'leaf: no subject');
  const { files } = certificates;
  writeFileSync(files.ca, pemOf(nameless.trusted), { flag: 'a' });
  const { cert, key } = filesOf(t, nameless).files;
  const listening = [`--cert-file=${files.cert}`, `--key-file=${files.key}`, `--trusted-ca-file=${files.ca}`];
  start(
    t,
    'grpc-proxy',
    'start',
    `--endpoints=${url}`,
    `--listen-addr=${proxy}`,
    `--data-dir=${tempDir(t)}`,
    ...v3Flags({ files: { ca: files.ca, cert, key } }),
    ...listening,
  );
  await answers(`https://${proxy}`, '/health', certificates);
  match(
    await outputOf(
      commandOf('quoratectl', ...v3Flags(certificates), `--endpoints=https://${proxy}`, 'get', 'greeting'),
    ),
    /hello/,
  );
});

test('each port of a member, and the HTTP proxy, tell the two chains apart', async (t) => {
  const [good, bad] = [filesOf(t, unusual), filesOf(t, invalid)];
  const [metrics, proxy] = [`https://127.0.0.1:${await freePort()}`, `https://127.0.0.1:${await freePort()}`];
  const member = await Member.create(t, {
    certificates: good,
    flags: ['--enable-v2', `--listen-metrics-urls=${metrics}`],
  });
  member.start();
  const both = ['--', '--peer-'].flatMap((prefix) => [
    `${prefix}cert-file=${good.files.cert}`,
    `${prefix}key-file=${good.files.key}`,
    `${prefix}trusted-ca-file=${good.files.ca}`,
  ]);
  await answers(metrics, '/health', good);
  start(
    t,
    '--proxy=on',
    `--data-dir=${tempDir(t)}`,
    `--listen-client-urls=${proxy}`,
    `--initial-cluster=${member.initialCluster}`,
    ...both,
  );
  for (const [url, path] of [
    [member.url, '/version'],
    [member.peerUrl, '/version'],
    [metrics, '/health'],
    [proxy, '/v2/keys'],
  ]) {
    await answers(url, path, good);
    await rejects(ask(url, path, bad));
  }
  const logged = () =>
    readFileSync(member.logFile, 'utf8').match(/rejected connection.*parent certificate cannot sign/g);
  await waitFor('a log line for each port', () => logged()?.length === 3);
  equal(
    await outputOf(commandOf('quoratectl', ...v2Flags(good), `--endpoints=${member.url}`, 'set', 'a', 'b'), v2),
    'b\n',
  );
});

test('no client talks to a server whose chain only OpenSSL accepts', async (t) => {
  const good = filesOf(t, unusual);
  const { url } = await startMember(t, { certificates: filesOf(t, invalid), flags: ['--enable-v2'] });
  const reason = /parent certificate cannot sign this kind of certificate/;
  const client = connect(url, { tls: good.files, requestTimeoutMs: 5000 });
  defer(t, () => client.close());
  const [, ...results] = await Promise.all([
    rejects(client.get('a'), reason),
    run(commandOf('quoratectl', ...v3Flags(good), `--endpoints=${url}`, 'get', 'a')),
    run(commandOf('quoratectl', ...v2Flags(good), `--endpoints=${url}`, 'ls'), v2),
  ]);
  for (const { code, stderr } of results) {
    notEqual(code, 0);
    match(stderr, reason);
  }
});
