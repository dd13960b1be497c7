/** The calls of the lease tests. Each goes to one member, and is repeated if the leader changes. */
import { utf8 } from '../../../dist/base/bytes.js';
import { KV, Lease } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { despiteElections } from '../../harness/elections.js';

export const call = (member, method, request = {}) => despiteElections(() => member.call(method, request));

export const followersOf = (cluster, leader) => cluster.members.filter((member) => member !== leader);

/** Resolves to the revision. */
export async function put(member, key, value, lease) {
  return (await call(member, KV.method.put, { key: utf8(key), value: utf8(value), lease })).header.revision;
}

export const get = (member, key, options) => call(member, KV.method.range, { key: utf8(key), ...options });

/** Resolves to a response whose TTL is 0 if the lease does not exist. */
export const renew = (member, ID) => call(member, Lease.method.leaseKeepAlive, { ID });

/** Grants a lease and attaches a key. The lease lives at least until `aliveUntilMs`. */
export async function grant(member, seconds, key) {
  for (;;) {
    const aliveUntilMs = performance.now() + seconds * 1000;
    const { ID } = await call(member, Lease.method.leaseGrant, { TTL: BigInt(seconds) });
    try {
      await put(member, key, 'leased', ID);
      return { ID, aliveUntilMs };
    } catch (error) {
      const cameTooLate = error.message.endsWith('requested lease not found') && performance.now() > aliveUntilMs;
      if (!cameTooLate) throw error;
    }
  }
}
