// Proves: a lease whose revocation failed in an outage is revoked afterwards, unless its ID may have been reused.
import { ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { connect, EtcdError, type Interceptor } from '../index.js';

const { member, access } = await startTestedClient();

test('locks that were given up during an outage are free after it', async () => {
  let failures = 5;
  const outage: Interceptor = (next) => async (call) => {
    if (call.method === 'LeaseRevoke' && failures-- > 0) throw EtcdError.of('noLeader');
    return next(call);
  };
  await using etcd = connect(member.clientUrl, { ...access, interceptors: [outage] });
  const named = await etcd.lease(600, { id: 7n });
  await rejects(named.revoke());
  for (const name of ['a', 'b']) await rejects((await etcd.lock(name, { ttlSeconds: 600 })).release());
  for (const name of ['a', 'b']) await (await etcd.lock(name, { timeoutMs: 30_000 })).release();
  ok((await etcd.leases.list()).includes(7n));
});
