// Proves: members with the same token form a cluster of the intended size, also over TLS and as a user, and a member
// that cannot join learns why.
import { deepEqual, equal, fail, match, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { Channel } from '../../../client/channel/channel.js';
import { processClock } from '../../../client/fixtures/process-clock.js';
import { authService, clusterService } from '../../../gen/api.js';
import { ofServer, testCa } from '../../../net/fixtures/tls-files.js';
import { type EmbeddedMember, startMember } from '../../embed.js';
import type { TokenDiscovery } from './by-token.js';
import { RegistryClient } from './registry-client.js';

// All members share this process, so their clocks must ignore process stalls.
processClock();

const dir = mkdtempSync(join(tmpdir(), 'quorate-discovery-'));
after(() => rmSync(dir, { recursive: true }));

async function setSize(discovery: TokenDiscovery, size: number): Promise<void> {
  using registry = new RegistryClient(discovery.token, discovery, silentLogger);
  await registry.setSize(size);
}

/** Peers use sockets in the file system, so that their URLs are known before they listen. */
const start = (name: string, discovery: TokenDiscovery): Promise<EmbeddedMember> =>
  startMember({ name, discovery, listenPeerUrls: `unix://${dir}/${name}`, member: { heartbeatMs: 20 } });

const expectRejected = (member: Promise<EmbeddedMember>, reason: string) =>
  rejects(member, { message: `failed to join discovery cluster (${reason})` });

test('three members find each other, and there is no place for a fourth', async (t) => {
  await using service = await startMember();
  const discovery = { token: 'three', endpoints: [service.clientUrl] };
  await expectRejected(start('a', discovery), 'discovery: size key not found');
  await setSize(discovery, 3);
  const members = await Promise.all(['a', 'b', 'c'].map((name) => start(name, discovery)));
  using client = new Channel({ endpoints: members.map(({ clientUrl }) => clientUrl) });
  const list = await client.call(clusterService.memberList, {});
  deepEqual(list.members.map(({ name, peerURLs }) => `${name} ${peerURLs}`).sort(), [
    `a unix://${dir}/a`,
    `b unix://${dir}/b`,
    `c unix://${dir}/c`,
  ]);
  await expectRejected(start('d', discovery), 'discovery: cluster is full');
  const [first, ...others] = members;
  await first?.close();
  // It is still a member, but must not vote without its data. Disable the one-second peer timeout, which a busy machine
  // can exceed.
  t.mock.method(AbortSignal, 'timeout', () => new AbortController().signal);
  await rejects(start('a', discovery), /^Error: member [0-9a-f]+ has already been bootstrapped$/);
  for (const member of others) await member.close();
});

test('a cluster with certificates and users', async () => {
  await using service = await startMember({ tls: ofServer });
  const open: TokenDiscovery = {
    token: 'secret',
    endpoints: ['127.0.0.1:1', service.clientUrl.replace('https://', '')],
    tls: { ca: testCa.cert },
  };
  const root = { ...open, user: 'root', password: 'secret', dialTimeoutMs: 60_000 };
  // Until there are users, the login is ignored.
  await setSize(root, 1);
  using client = new Channel(open);
  await client.call(authService.userAdd, { name: 'root', password: 'secret' });
  await client.call(authService.userGrantRole, { user: 'root', role: 'root' });
  await client.call(authService.authEnable, {});
  await expectRejected(
    start('e', { ...root, password: 'guess' }),
    'etcdserver: authentication failed, invalid user ID or password',
  );
  const unreachable = { ...root, endpoints: ['127.0.0.1:1'], dialTimeoutMs: 1 };
  await expectRejected(start('e', unreachable), 'context deadline exceeded');
  await using alone = await start('e', root);
  equal((await fetch(`${alone.clientUrl}/health`)).status, 200);
});

test('a certificate for another name, and an endpoint that is none', async () => {
  await using service = await startMember({ tls: ofServer });
  const access = { endpoints: [service.clientUrl], tls: { ca: testCa.cert } };
  const errorWith = async (dialTimeoutMs: number): Promise<string> => {
    using elsewhere = new Channel({ ...access, serverName: 'elsewhere', dialTimeoutMs });
    const { message } = await elsewhere.call(clusterService.memberList, {}).then(
      () => fail(),
      (cause: Error) => cause,
    );
    // On a busy machine, the server may need longer to show its certificate.
    return /no answer|deadline exceeded/.test(message) ? errorWith(2 * dialTimeoutMs) : message;
  };
  match(await errorWith(500), /certificate is valid for .*, not elsewhere \(MemberList\)$/);
  await expectRejected(
    start('f', { token: 'x', endpoints: ['no url'] }),
    'invalid endpoint "no url": it must have the form "host:port"',
  );
});
