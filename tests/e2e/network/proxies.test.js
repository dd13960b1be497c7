// Proves: HTTPS_PROXY, HTTP_PROXY and NO_PROXY apply where they do for etcd and etcdctl, and no log has the password.
import { deepEqual, doesNotMatch, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { canPut, namedMember, start, untilPut, writeNameFiles } from './machine.js';

const login = `Basic ${btoa('me:top secret')}`;

/** For this proxy, every host is loopback. `seen` has the method and the host of each request with the right login. */
async function startProxy(t) {
  const seen = new Set();
  const server = createServer((asked, response) => {
    if (asked.headers['proxy-authorization'] !== login) return response.writeHead(407).end();
    const { hostname, port, pathname, search } = new URL(asked.url);
    seen.add(`${asked.method} ${hostname}`);
    const options = { host: '127.0.0.1', port, path: pathname + search, method: asked.method, headers: asked.headers };
    const passed = request({ ...options, agent: false }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    });
    response.on('close', () => passed.destroy());
    asked.pipe(passed.on('error', () => response.destroy()));
  });
  server.on('connect', ({ url, headers }, near) => {
    near.on('error', () => {});
    if (headers['proxy-authorization'] !== login) return near.end('HTTP/1.1 407 Log in\r\n\r\n');
    const { hostname, port } = new URL(`http://${url}`);
    seen.add(`CONNECT ${hostname}`);
    const far = connect(port, '127.0.0.1', () => near.write('HTTP/1.1 200 OK\r\n\r\n'));
    near.pipe(far.on('error', () => near.destroy())).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  defer(t, () => void server.close().closeAllConnections());
  return { seen, url: `http://me:top%20secret@127.0.0.1:${server.address().port}` };
}

for (const program of ['etcd', 'quorate']) {
  test(`${program}ctl: which variable applies to which endpoint`, async (t) => {
    writeNameFiles({ hosts: '127.0.0.1 localhost a.b.test' });
    const { port } = await startMember(t);
    const { seen, url } = await startProxy(t);
    const cases = [
      ['behind.test', { HTTPS_PROXY: url }, true],
      ['[fd00::1]', { https_proxy: url.slice('http://'.length) }, true],
      ['a.b.test', { HTTPS_PROXY: url.replace('http', 'https') }, true],
      ['a.b.test', { HTTP_PROXY: url, ALL_PROXY: url }, false],
      ['localhost', { HTTPS_PROXY: url }, false],
      ['127.0.0.1', { HTTPS_PROXY: url }, false],
      ['a.b.test', { HTTPS_PROXY: url, NO_PROXY: 'x, B.test' }, false],
      ['a.b.test', { HTTPS_PROXY: url, no_proxy: `*.test:${port}` }, false],
      ['a.b.test', { HTTPS_PROXY: url, NO_PROXY: '.a.b.test,b.test:1,127.0.0.0/8' }, true],
      ['0.0.0.0', { HTTPS_PROXY: url, NO_PROXY: '0.0.0.0/8' }, false],
    ];
    for (const [host, env, isProxied] of cases) {
      seen.clear();
      await untilPut(program, [`--endpoints=http://${host}:${port}`], env);
      deepEqual([...seen], isProxied ? [`CONNECT ${host}`] : [], `${host} with ${JSON.stringify(env)}`);
    }
    equal(await canPut(program, [`--endpoints=a.b.test:${port}`], { HTTPS_PROXY: url.replace('top', 'no') }), false);
  });

  test(`${program}: the gRPC proxy, discovery and tracing use HTTPS_PROXY, but the gateway does not`, async (t) => {
    writeNameFiles({ hosts: '127.0.0.1 localhost gateway.test' });
    const { port } = await startMember(t);
    const { seen, url } = await startProxy(t);
    const env = { HTTPS_PROXY: url, HTTP_PROXY: url };
    await outputOf(commandOf('quoratectl', `--endpoints=:${port}`, 'put', '/_etcd/registry/token/_config/size', '1'));
    const discovery = ['--discovery-token=token', `--discovery-endpoints=http://discovery.test:${port}`];
    const tracing = ['--enable-distributed-tracing', '--distributed-tracing-sampling-rate=1000000'];
    start(t, [program, ...discovery, ...tracing, '--distributed-tracing-address=traces.test:4317'], env);
    start(t, [program, 'grpc-proxy', 'start', `--endpoints=grpc.test:${port}`, '--listen-addr=127.0.0.1:4001'], env);
    start(t, [program, 'gateway', 'start', `--endpoints=gateway.test:${port}`, '--listen-addr=127.0.0.1:4002'], env);
    for (const each of [2379, 4001, 4002]) await untilPut(program, [`--endpoints=127.0.0.1:${each}`]);
    await waitFor('traces', () => seen.has('CONNECT traces.test'), 60_000);
    deepEqual([...seen].toSorted(), ['CONNECT discovery.test', 'CONNECT grpc.test', 'CONNECT traces.test']);
  });
}

for (const [variable, method] of [
  ['HTTP_PROXY', 'GET'],
  ['HTTPS_PROXY', 'CONNECT'],
])
  test(`an etcd and a Quorate reach each other only through ${variable}`, async (t) => {
    writeNameFiles({ hosts: '127.0.0.1 localhost gone.test' });
    const { seen, url } = await startProxy(t);
    const cluster = {
      size: 2,
      dir: tempDir(t),
      ...(method === 'CONNECT' && { certificates: new Certificates(tempDir(t)) }),
    };
    const members = ['etcd', 'quorate'].map((program, i) =>
      start(t, [program, ...namedMember(i + 1, cluster)], { [variable]: url }),
    );
    for (const port of [2001, 2002]) await untilPut('quorate', [`--endpoints=127.0.0.1:${port}`]);
    ok(seen.has(`${method} m1.test`) && seen.has(`${method} m2.test`), [...seen].join());
    doesNotMatch(members[1].stderr, /secret/);
  });

test('the v2 client and the HTTP proxy use HTTP_PROXY', async (t) => {
  writeNameFiles();
  const { seen, url } = await startProxy(t);
  const env = { HTTP_PROXY: url };
  start(t, [
    'quorate',
    '--enable-v2',
    '--listen-client-urls=http://127.0.0.1:2379',
    '--advertise-client-urls=http://client.test:2379',
  ]);
  await untilPut('quorate', []);
  await outputOf(commandOf('quoratectl', '--endpoints=http://v2.test:2379', '--no-sync', 'set', 'a', '1'), {
    env: { ...env, ETCDCTL_API: '2' },
  });
  start(
    t,
    [
      'quorate',
      '--proxy=on',
      '--listen-client-urls=http://127.0.0.1:4001',
      '--initial-cluster=a=http://peer.test:2380',
    ],
    env,
  );
  await waitFor(
    'the proxy',
    () =>
      fetch('http://127.0.0.1:4001/v2/keys/a').then(
        (answer) => answer.ok,
        () => false,
      ),
    60_000,
  );
  for (const asked of ['PUT v2.test', 'GET peer.test', 'GET client.test']) ok(seen.has(asked), [...seen].join());
});
