// Proves: a proxy that stops completes the requests that a member is working on.
import { equal } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { freePort } from '../../../net/fixtures/free-ports.js';
import { listen } from '../../../net/fixtures/test-server.js';
import { defaultConfig } from '../options.js';
import { startProxy } from './start-proxy.js';

const dataDir = mkdtempSync(join(tmpdir(), 'quorate-proxy-'));
after(() => rmSync(dataDir, { recursive: true }));

test('a request in flight gets its response', async () => {
  let arrived: (response: ServerResponse) => void;
  const inFlight = new Promise<ServerResponse>((resolve) => {
    arrived = resolve;
  });
  const member = createServer((asked, response) => {
    if (asked.method === 'POST') return arrived(response);
    response.setHeader('X-Etcd-Cluster-ID', '1');
    response.end(JSON.stringify([{ id: 1, name: 'a', peerURLs: [memberUrl], clientURLs: [memberUrl] }]));
  });
  const memberUrl = `http://127.0.0.1:${await listen(member)}`;
  const url = `http://127.0.0.1:${await freePort()}`;
  const config = { ...defaultConfig(), dataDir, initialCluster: `a=${memberUrl}`, listenClientUrls: [url] };
  const proxy = await startProxy(config, silentLogger);
  const answer = fetch(url, { method: 'POST', body: 'value=1' });
  const response = await inFlight;
  const stopped = proxy.stop();
  response.end('done');
  equal(await (await answer).text(), 'done');
  await stopped;
});
