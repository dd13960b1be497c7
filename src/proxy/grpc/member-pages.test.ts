// Proves: the proxy takes members that let a readiness check wait for members that are not ready, but not members that
// serve no HTTP at its endpoints.
import { deepEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { type Members, readinessFault } from './member-pages.js';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1').unref();
  after(() => server.closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('silence and 503 are faults, unless a member is ready or cannot be asked', async () => {
  const answering = (status: number) => serve((_, response) => response.writeHead(status).end('stalled'));
  const [silent, ready, failing, old] = [await serve(() => {}), ...(await Promise.all([200, 503, 404].map(answering)))];
  const grpcOnly = await serve(({ socket }) => socket.destroy());
  const dialing = new SecureDialing({}, silentLogger);
  const faultAt = (urls: unknown[]) => readinessFault({ endpoints: () => urls, dialing } as unknown as Members);
  const faults = await Promise.all([[silent], [failing], [failing, ready], [old], [grpcOnly, silent]].map(faultAt));
  deepEqual(faults, ['GET ERROR:no member answered in time', 'GET ERROR:stalled', undefined, undefined, undefined]);
});
