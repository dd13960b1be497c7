// Proves: a proxy that stops completes the requests that a member is working on, and that its flags for TLS,
// timeouts and sizes mean what they do in etcd.
import { equal, match } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { freePort } from '../../../net/fixtures/free-ports.js';
import { listen } from '../../../net/fixtures/test-server.js';
import { testCa, validity } from '../../../net/fixtures/tls-files.js';
import { RecordingLogger } from '../../../server/fixtures/recording-logger.js';
import { type Config, defaultConfig } from '../options.js';
import { startProxy } from './start-proxy.js';

const dataDir = mkdtempSync(join(tmpdir(), 'quorate-proxy-'));
after(() => rmSync(dataDir, { recursive: true }));

test('a request in flight gets its response', async () => {
  let arrived: (response: ServerResponse) => void;
  const inFlight = new Promise<ServerResponse>((resolve) => {
    arrived = resolve;
  });
  const member = createServer((request, response) => {
    if (request.method === 'POST') return arrived(response);
    response.setHeader('X-Etcd-Cluster-ID', '1');
    response.end(JSON.stringify([{ id: 1, name: 'a', peerURLs: [memberUrl], clientURLs: [memberUrl] }]));
  });
  const memberUrl = `http://127.0.0.1:${await listen(member)}`;
  const url = `http://127.0.0.1:${await freePort()}`;
  const config = { ...defaultConfig(), dataDir, initialCluster: `a=${memberUrl}`, listenClientUrls: [url] };
  const proxy = await startProxy(config, silentLogger);
  const pending = fetch(url, { method: 'POST', body: 'value=1' });
  const response = await inFlight;
  const stopped = proxy.stop();
  response.end('done');
  equal(await (await pending).text(), 'done');
  await stopped;
});

/** Sends a PUT through a new proxy to a member that serves its clients over TLS. */
async function putThrough(flags: Partial<Config>, { requestCert = false, body = '' } = {}) {
  const { cert, key } = testCa.issue({ commonName: 'server', hosts: ['127.0.0.1'], ...validity });
  const member = createSecureServer({ cert, key, ca: testCa.cert, requestCert }, (request, response) =>
    request.resume().on('end', () => response.end()),
  );
  const clientURLs = [`https://127.0.0.1:${await listen(member)}`];
  const peer = createServer((_, response) =>
    response.setHeader('X-Etcd-Cluster-ID', '1').end(JSON.stringify([{ id: 1, peerURLs: [peerUrl], clientURLs }])),
  );
  const peerUrl: string = `http://127.0.0.1:${await listen(peer)}`;
  const url = `http://127.0.0.1:${await freePort()}`;
  const log = new RecordingLogger();
  const own = { dataDir: mkdtempSync(join(dataDir, 'own-')), initialCluster: `a=${peerUrl}`, listenClientUrls: [url] };
  const unhurried = { proxyDialTimeoutMs: 0, proxyWriteTimeoutMs: 0 };
  const proxy = await startProxy({ ...defaultConfig(), ...own, ...unhurried, ...flags }, log);
  const { status } = await fetch(url, { method: 'PUT', body }).finally(proxy.stop);
  return { status, log };
}

function fileWith(name: string, content: string): string {
  writeFileSync(join(dataDir, name), content);
  return join(dataDir, name);
}

const trustedCaFile = fileWith('ca', testCa.cert);

test('only --auto-tls accepts members whose certificates cannot be verified', async () => {
  equal((await putThrough({})).status, 502);
  equal((await putThrough({ autoTls: true })).status, 200);
});

test('without --cert-file, the proxy presents its peer certificate', async () => {
  const { cert, key } = testCa.issue({ commonName: 'proxy', ...validity });
  const peer = { peerCertFile: fileWith('cert', cert), peerKeyFile: fileWith('key', key) };
  for (const flags of [{ trustedCaFile }, { autoTls: true }])
    equal((await putThrough({ ...peer, ...flags }, { requestCert: true })).status, 200);
});

test('a value of the largest size passes, even if each of its bytes is escaped', async () => {
  const body = `value=${'%22'.repeat(defaultConfig().maxRequestBytes)}`;
  equal((await putThrough({ trustedCaFile }, { body })).status, 200);
});

test('the dial timeout applies to peers too', async () => {
  const initialCluster = `a=https://127.0.0.1:${await listen(createTcpServer())}`;
  const { log } = await putThrough({ initialCluster, proxyDialTimeoutMs: 1 });
  match(String(log.find('failed to get cluster response')?.error), /i\/o timeout$/);
});
