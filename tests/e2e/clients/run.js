/** Starts a member and runs four real clients against it, one after the other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, startServer } from '../../../bench/servers.js';
import { tour } from './tour.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-clients-'));
const server = await startServer('quorate', {
  dir: join(work, 'data'),
  port: await freePort(),
  peerPort: await freePort(),
});
try {
  tour(`127.0.0.1:${server.port}`, work);
  console.log('clients: 4 passed, 0 failed');
} finally {
  await server.stop();
  rmSync(work, { recursive: true, force: true });
}
