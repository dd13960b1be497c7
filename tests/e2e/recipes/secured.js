/** A member with TLS and users. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort, startServer } from '../../../bench/servers.js';
import { connect } from '../../../dist/client/index.js';
import { Certificates } from '../../harness/certificates.js';

const admin = { user: 'root', password: 'secret' };

/**
 * `access` is what clients need: the URL, what `connect` needs for a user who may read and write all keys but nothing
 * else, and the credentials of root.
 */
export async function startSecured(kind, { dir }) {
  mkdirSync(join(dir, 'certificates'), { recursive: true });
  const certificates = new Certificates(join(dir, 'certificates'));
  certificates.issue('server', { hosts: ['127.0.0.1'] });
  const port = await freePort();
  const server = await startServer(kind, {
    ...{ dir: join(dir, 'data'), port, peerPort: await freePort() },
    // Shorter times allow shorter leases.
    flags: ['--heartbeat-interval=20', '--election-timeout=200'],
    tls: { cert: certificates.path('server.crt'), key: certificates.path('server.key') },
    ready: async () => true,
  });
  const url = `https://127.0.0.1:${port}`;
  const tls = { ca: readFileSync(certificates.path('authority.crt'), 'utf8') };
  const etcd = connect(url, { tls, requestTimeoutMs: 0, dialTimeoutMs: 120_000 });
  await etcd.auth.addRole('root');
  await etcd.auth.addUser(admin.user, admin.password);
  await etcd.auth.grantRole(admin.user, 'root');
  await etcd.auth.addRole('worker');
  await etcd.auth.grantPermission('worker', 'readwrite', { prefix: '' });
  await etcd.auth.addUser('ada', 'secret');
  await etcd.auth.grantRole('ada', 'worker');
  await etcd.auth.enable();
  await etcd.close();
  return { server, access: { url, tls, auth: { user: 'ada', password: 'secret' }, admin } };
}
