/** A member with TLS and users. */
import { readFileSync } from 'node:fs';
import { connect } from '../../../dist/client/index.js';
import { Certificates } from '../../harness/certificates.js';
import { Member } from '../../harness/member.js';
import { processScope, tempDir } from '../../harness/scope.js';

const admin = { user: 'root', password: 'secret' };

/**
 * `access` is what clients need: the URL, what `connect` needs for a user who may read and write all keys but nothing
 * else, and the credentials of root.
 */
export async function startSecured(kind) {
  const certificates = new Certificates(tempDir(processScope));
  const server = await Member.create(processScope, { program: kind, certificates });
  // Clients need no certificate. Shorter times allow shorter leases.
  server.flags = [
    '--client-cert-auth=false',
    '--trusted-ca-file=',
    '--heartbeat-interval=20',
    '--election-timeout=200',
  ];
  await server.start().ready();
  const { url } = server;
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
