// Proves: only the revocation of a lease whose ID the cluster chose is hedged, and the list of those is bounded.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { leaseService } from '../../gen/api.js';
import { encode } from '../../wire/proto/table-codec.js';
import { FreshLeases } from './fresh-leases.js';

const { leaseGrant, leaseRevoke, leaseTimeToLive } = leaseService;
const naming = (ID: bigint) => encode(leaseRevoke.request, { ID });

function setUp() {
  const leases = new FreshLeases();
  const grant = (ID: bigint, wanted = 0n) =>
    leases.observe(
      leaseGrant.path,
      encode(leaseGrant.request, { ID: wanted, TTL: 5 }),
      encode(leaseGrant.response, { ID }),
    );
  return { leases, grant, isHedged: (ID: bigint) => leases.isRevocation(leaseRevoke.path, naming(ID)) };
}

test('an ID that a caller has chosen, has reused or has from elsewhere is not fresh', () => {
  const { leases, grant, isHedged } = setUp();
  grant(1n);
  grant(2n, 2n);
  grant(3n);
  grant(3n, 3n);
  deepEqual([1n, 2n, 3n, 4n].map(isHedged), [true, false, false, false]);
  equal(leases.isRevocation(leaseTimeToLive.path, naming(1n)), false);
  equal(leases.isRevocation(leaseRevoke.path, Uint8Array.of(0x12, 5)), false);
});

test('revoked leases and the oldest ones are forgotten', () => {
  const { leases, grant, isHedged } = setUp();
  for (let id = 1n; id <= 20_000n; id++) grant(id);
  leases.observe(leaseRevoke.path, naming(20_000n), encode(leaseRevoke.response, {}));
  deepEqual([10_000n, 10_001n, 20_000n].map(isHedged), [false, true, false]);
});
