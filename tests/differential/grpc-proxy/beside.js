/**
 * The same seeded requests go through etcd's proxy to a Go etcd, and through ours to Quorate. The responses may differ only
 * where `docs/how-to/grpc-proxy.md` says so.
 */
import { equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { goProgram } from '../../harness/programs.js';
import { kinds } from '../discovery/member.js';
import { newPorts, serve } from '../twin/programs.js';
import { startProxy } from './proxies.js';

export async function beside(work, { seed = 1, sequences = 20 }) {
  const program = goProgram('twin');
  const [members, proxies] = [{}, {}];
  for (const kind of kinds) {
    // The ids are derived from this URL.
    const advertisedPeer = 'http://127.0.0.1:2380';
    members[kind] = await serve(kind, {
      ...(await newPorts()),
      dir: join(work, `beside-${kind}`),
      advertisedPeer,
      flags: [],
    });
    // Without an address of its own, the proxy names the members. Members refuse requests that are too long themselves.
    const flags = ['--advertise-client-url=', '--max-send-bytes=4194304'];
    proxies[kind] = await startProxy(kind, work, { endpoint: members[kind].endpoint, flags });
  }
  const args = [
    `-etcd=${proxies.etcd.endpoint}`,
    `-judged=${members.etcd.endpoint}`,
    `-quorate=${proxies.quorate.endpoint}`,
    `-proxied=${members.quorate.endpoint}`,
    `-seed=${seed}`,
    `-sequences=${sequences}`,
  ];
  const [code] = await once(spawn(program, args, { stdio: 'inherit' }), 'exit');
  for (const kind of kinds) {
    await proxies[kind].stop();
    await members[kind].stop();
  }
  equal(code, 0);
}
