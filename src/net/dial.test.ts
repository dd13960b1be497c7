// Proves: connections pass through each kind of proxy, a bad proxy gives a clear error, and wildcards accept IPv6.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { createServer as createSecureServer } from 'node:tls';
import { addressOfUrl, printAddress } from './address.js';
import { bind } from './bind.js';
import { type DialOptions, dial } from './dial.js';
import { listen } from './fixtures/test-server.js';
import { ofServer, testCa } from './fixtures/tls-files.js';
import { parseProxy } from './proxy-rules.js';
import { connectionInfoOf } from './socket-info.js';
import { dialErrorText } from './tls/tls-errors.js';

const trusting = { ca: testCa.cert };
const ignoreErrors = (socket: Socket) => socket.on('error', () => {});
const greeting = await listen(createSecureServer({ ...ofServer } as object, (socket) => socket.end('hello')));

/** Answers each chunk with the next reply. After the last, `then` gets the connection. */
function scripted(replies: readonly string[], heard: string[] = [], then: (socket: Socket) => void = (s) => s.end()) {
  return async (socket: Socket) => {
    ignoreErrors(socket);
    for (const reply of replies) {
      heard.push((await once(socket, 'data'))[0].toString('latin1'));
      socket.write(reply, 'latin1');
    }
    then(socket);
  };
}

const toGreeting = (socket: Socket) => void socket.pipe(ignoreErrors(connect(greeting, '127.0.0.1'))).pipe(socket);

async function readThrough(url: string, more: Partial<DialOptions> = {}): Promise<string> {
  const socket = await dial({ host: 'behind.test', port: 2379, proxy: parseProxy(url, 'https'), ...more });
  return Buffer.concat(await socket.toArray()).toString();
}

test('CONNECT, with a login, and bytes of the server right behind the answer', async () => {
  const heard: string[] = [];
  const port = await listen(createServer(scripted(['HTTP/1.0 200 Fine\r\nVia: x\r\n\r\nhello'], heard)));
  equal(await readThrough(`me:a%40b@127.0.0.1:${port}`, { host: 'fd00::1' }), 'hello');
  const login = `Proxy-Authorization: Basic ${btoa('me:a@b')}`;
  deepEqual(heard, [`CONNECT [fd00::1]:2379 HTTP/1.1\r\nHost: [fd00::1]:2379\r\n${login}\r\n\r\n`]);
});

test('TLS to the server, inside TLS to the proxy', async () => {
  const proxy = createSecureServer({ ...ofServer } as object, scripted(['HTTP/1.1 200 OK\r\n\r\n'], [], toGreeting));
  const url = `https://127.0.0.1:${await listen(proxy)}`;
  equal(await readThrough(url, { host: 'localhost', tls: trusting, proxyTls: trusting }), 'hello');
  await rejects(readThrough(url, { tls: trusting, proxyTls: trusting }), /behind\.test/);
  await rejects(readThrough(url), /^Error: proxyconnect tcp: .*unknown authority/);
});

test('SOCKS 5', async () => {
  const heard: string[] = [];
  const port = await listen(createServer(scripted(['\x05\x02', '\x01\x00', '\x05\0\0\x03\x01x\0\0hello'], heard)));
  equal(await readThrough(`socks5://me:pw@127.0.0.1:${port}`), 'hello');
  deepEqual(heard, ['\x05\x02\0\x02', '\x01\x02me\x02pw', '\x05\x01\0\x03\x0bbehind.test\x09\x4b']);
});

test('the errors of a proxy name it, but not its password', async () => {
  const failures: readonly [scheme: string, replies: string[], why: string][] = [
    ['http', ['HTTP/1.1 407 Log in\x1b[2J\r\n\r\n'], 'Log in'],
    ['http', ['HTTP/1.1 200 OK\r\n'], 'unexpected EOF'],
    ['http', ['SSH-2.0\r\n'], 'malformed HTTP response'],
    ['socks5', ['\x05\x02', '\x01\x01'], 'username/password authentication failed'],
    ['socks5', ['\x05\0', '\x05\x05\0\x01'], 'connection refused'],
  ];
  for (const [scheme, replies, reason] of failures) {
    const address = `127.0.0.1:${await listen(createServer(scripted(replies)))}`;
    await rejects(readThrough(`${scheme}://me:secret@${address}`), {
      message: `${reason} (from the proxy ${address})`,
    });
  }
});

test('a caller that gives up closes its connection to a silent proxy', async () => {
  const caller = new AbortController();
  const proxy = createServer(scripted(['HTTP/1.1 2'], [], () => caller.abort(new Error('too late'))));
  const closed = once(proxy, 'connection').then(([socket]) => new Promise((resolve) => socket.on('close', resolve)));
  await rejects(readThrough(`127.0.0.1:${await listen(proxy)}`, { signal: caller.signal }), { message: 'too late' });
  await closed;
});

test('a signal without a reason of its own gives an error that can be worded', async () => {
  for (const url of ['', `127.0.0.1:${greeting}`]) {
    const dialing = readThrough(url, { host: '127.0.0.1', port: greeting, signal: AbortSignal.abort() });
    equal(await dialing.catch(dialErrorText), 'context canceled');
  }
});

test('without IPv6, a wildcard accepts IPv4', async (t) => {
  const unsupported = Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' });
  t.mock.method(Server.prototype, 'listen').mock.mockImplementationOnce(function (this: Server) {
    process.nextTick(() => this.emit('error', unsupported));
    return this;
  });
  const { server, address } = await bind(addressOfUrl('http://[::]:0'), (socket) => socket.end('hello'));
  t.after(() => server.close());
  equal(address.host, '0.0.0.0');
  equal(await readThrough('', { host: '127.0.0.1', port: address.port }), 'hello');
});

const hasIpv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === '::1'));

test('every wildcard accepts both families', { skip: !hasIpv6 }, async () => {
  for (const wildcard of ['0.0.0.0', '', '[::]']) {
    const { server, address } = await bind(addressOfUrl(`http://${wildcard}:0`), (socket) =>
      socket.end(connectionInfoOf(socket).local ?? ''),
    );
    try {
      const { port } = address;
      equal(printAddress(address), `[::]:${port}`);
      equal(await readThrough('', { host: '::1', port }), `[::1]:${port}`);
      equal(await readThrough('', { host: '127.0.0.1', port }), `127.0.0.1:${port}`);
      const message = `listen tcp 0.0.0.0:${port}: bind: address already in use`;
      await rejects(bind(addressOfUrl(`http://0.0.0.0:${port}`), ignoreErrors), { message });
    } finally {
      server.close();
    }
  }
});
