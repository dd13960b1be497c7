/** Real clients use the proxy as if it were a member. */
import { join } from 'node:path';
import { freePort, startServer } from '../../../bench/servers.js';
import { tour } from '../../e2e/clients/tour.js';
import { startProxy } from './proxies.js';

export async function tours(work) {
  const member = await startServer('quorate', {
    dir: join(work, 'toured'),
    port: await freePort(),
    peerPort: await freePort(),
  });
  const proxy = await startProxy('quorate', work, { endpoint: member.endpoint });
  tour(proxy.endpoint, work);
  await proxy.stop();
  await member.stop();
}
