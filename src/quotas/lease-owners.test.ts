// Proves: leases keep their owners when a snapshot gives them other slots.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { LeaseOwners } from './lease-owners.js';
import { User } from './tenant.js';

test('a snapshot frees the leases that it lacks, and keeps the others', () => {
  let slots = [1n, 2n, 3n];
  const [owners, user] = [new LeaseOwners((id) => slots.indexOf(id)), new User([], utf8('a'))];
  for (const id of slots) owners.add(id as LeaseId, user);
  slots = [3n, 9n, 2n];
  owners.onRestore();
  const left = slots.map((_, slot) => {
    owners.onRevoke(slot);
    return user.leases;
  });
  deepEqual(left, [1, 1, 0]);
});
