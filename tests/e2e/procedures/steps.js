// @ts-check
/** What the tests of the procedures share: a cluster with users and keys, the check at the end, and common steps. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { startCluster } from '../../harness/cluster.js';
import { addedBy, Reader, stepsOf } from '../../harness/reader.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Member } from '../../harness/member.js' */
/** @import { Scope } from '../../harness/scope.js' */

export const asRoot = { ETCDCTL_USER: 'root:secret' };
export const rootOf = (/** @type {Member} */ member, password = 'secret') =>
  member.connect({ auth: { user: 'root', password } });

/**
 * Starts a cluster with authentication and the key `/app/kept`.
 *
 * @param {Scope} scope
 * @param {Parameters<typeof startCluster>[1] & { size?: number }} [options]
 */
export async function clusterInUse(scope, { size = 3, flags = [], ...options } = {}) {
  const programs = Array(size).fill('quorate');
  const cluster = await startCluster(scope, { programs, flags: ['--bcrypt-cost=4', ...flags], ...options });
  const etcd = (await cluster.leader()).connect();
  await etcd.put('/app/kept', 'yes');
  await etcd.auth.addUser('root', 'secret');
  await etcd.auth.grantRole('root', 'root');
  await etcd.auth.enable();
  await etcd.close();
  return { cluster, members: cluster.members, reader: new Reader(scope) };
}

/**
 * Checks what every reader wants in the end: these members are the cluster's voters, only root gets in, the keys under
 * `/app/` are there, and each member takes writes.
 *
 * @param {readonly Member[]} members
 */
export async function checkRecovered(members, { keys = ['/app/kept'], password = 'secret' } = {}) {
  for (const member of members) {
    const etcd = rootOf(member, password);
    await waitFor(`a write at ${member.name}`, async () => {
      if (!member.process?.isRunning) throw new Error(`${member.name} is not running:\n${member.process?.tail}`);
      const failure = await etcd.put('written', member.name, { timeoutMs: 10_000 }).then(
        () => undefined,
        (/** @type {Error} */ cause) => cause,
      );
      if (/authentication failed|space exceeded|corrupt/.test(String(failure))) throw failure;
      return failure === undefined;
    });
    deepEqual(
      (await etcd.list({ prefix: '/app/' })).pairs.map(({ key }) => key),
      keys,
    );
    const voters = (await etcd.cluster.members()).filter(({ isLearner }) => !isLearner);
    deepEqual(voters.map(({ peerUrls }) => peerUrls.join()).sort(), members.map(({ peerUrl }) => peerUrl).sort());
    await rejects(member.connect().get('/app/kept'), /user name is empty|permission denied/);
    await etcd.close();
  }
}

/** @type {(via: Member, member: Member) => Promise<string>} */
export async function idOf(via, { name }) {
  const found = (await rootOf(via).cluster.members()).filter((each) => each.name === name);
  equal(found.length, 1);
  return found[0]?.id.toString(16) ?? '';
}

/** @type {(reader: Reader, member: Member, via: Member) => Promise<void>} */
export async function addMember(reader, member, via) {
  const [add = '', start = '', promote = ''] = stepsOf('members.md', 'Add a member', 3);
  const words = {
    'add d ': `add ${member.name} `,
    'http://10.0.0.4:2380': member.peerUrl,
    'http://10.0.0.4:2379': member.url,
    '/var/lib/quorate': member.dataDir,
  };
  const { id, variables } = addedBy(await reader.paste(add, { via, words, env: asRoot, retries: true }));
  await reader.paste(start, { at: member, words, env: variables });
  await reader.paste(promote, { via, words: { '7692a7ba434cb643': id }, env: asRoot, retries: true });
}

/**
 * Restores `backup.db` on stopped members, and starts them.
 *
 * @type {(reader: Reader, members: readonly Member[], words?: Record<string, string>) => Promise<void>}
 */
export async function restoreCluster(reader, members, words = {}) {
  const [restore = ''] = stepsOf('restore.md', 'Restore a cluster from a snapshot file', 1);
  for (const at of members) await reader.paste(restore, { at, words });
  await Promise.all(members.map((member) => member.start().ready()));
}
