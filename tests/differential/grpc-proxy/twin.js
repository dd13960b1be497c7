/**
 * The same seeded requests go to a member, and through the proxy to another one. The responses must be equal, except that
 * the proxy may still have events that were compacted.
 */
import { equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { freePort, startServer } from '../../../bench/servers.js';
import { goProgram } from '../../harness/programs.js';
import { startProxy } from './proxies.js';

const sequences = 20;

export async function twin(work) {
  const program = goProgram('twin');
  // The ids are derived from this URL.
  const alike = { advertisedPeer: 'http://127.0.0.1:2380' };
  const [direct, behind] = [
    await startServer('quorate', {
      ...alike,
      dir: join(work, 'direct'),
      port: await freePort(),
      peerPort: await freePort(),
    }),
    await startServer('quorate', {
      ...alike,
      dir: join(work, 'behind'),
      port: await freePort(),
      peerPort: await freePort(),
    }),
  ];
  // Without an address of its own, the proxy names the members. Members refuse requests that are too long themselves.
  const flags = ['--advertise-client-url=', '--max-send-bytes=4194304'];
  const proxy = await startProxy('quorate', work, { endpoint: behind.endpoint, flags });
  const args = [
    `-etcd=${direct.endpoint}`,
    `-quorate=${proxy.endpoint}`,
    `-sequences=${sequences}`,
    `-proxied=${behind.endpoint}`,
  ];
  const [code] = await once(spawn(program, args, { stdio: 'inherit' }), 'exit');
  await proxy.stop();
  await Promise.all([direct.stop(), behind.stop()]);
  equal(code, 0);
}
