// Proves: a received database is accepted only if every component can read its part of it.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, uint64Bytes, utf8 } from '../../base/bytes.js';
import type { LeaseId } from '../../base/ids.js';
import { encodeLease, leaseKey } from '../../lease/record.js';
import { encodeRevision } from '../../mvcc/revision-bytes.js';
import { DatabaseChecker } from './database-checker.js';

/** The fault that is found in a database with this content, received with the snapshot at index 100. */
function errorOf(give: (checker: DatabaseChecker) => void): string {
  const checker = new DatabaseChecker(100);
  give(checker);
  return checker.error ?? 'none';
}

// {key: 'k', create_revision: 7, mod_revision: 7, version: 1}
const value = Uint8Array.from([0x0a, 1, 0x6b, 0x10, 7, 0x18, 7, 0x20, 1]);
const lease = leaseKey(5n as LeaseId);

test('data that a start could not read is a fault, and data that etcd writes is not', () => {
  equal(
    errorOf((checker) => checker.append(7, 0, false, value)),
    'none',
  );
  match(
    errorOf((checker) => checker.append(8, 0, false, value)),
    /revision 8 says that it is 7/,
  );
  match(
    errorOf((checker) => checker.append(7, 0, false, value.subarray(0, 2))),
    /no KeyValue/,
  );
  equal(
    errorOf((checker) => checker.append(1007, 0, false, noBytes)),
    'none',
  );

  equal(
    errorOf((checker) => checker.setRecord('meta', utf8('consistent_index'), uint64Bytes(100))),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('meta', utf8('consistent_index'), uint64Bytes(101))),
    /index is 101/,
  );
  match(
    errorOf((checker) => checker.setRecord('meta', utf8('consistent_index'), noBytes)),
    /index is -1/,
  );
  equal(
    errorOf((checker) => checker.setRecord('meta', utf8('confState'), utf8('{"voters":[1]}'))),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('meta', utf8('confState'), utf8('{"voters":'))),
    /record of meta/,
  );
  equal(
    errorOf((checker) => checker.setRecord('meta', utf8('scheduledCompactRev'), encodeRevision(6))),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('meta', utf8('finishedCompactRev'), utf8('6'))),
    /record of meta/,
  );

  equal(
    errorOf((checker) => checker.setRecord('lease', lease, encodeLease(5n as LeaseId, 10, 0))),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('lease', lease, Uint8Array.of(0x08))),
    /record of lease/,
  );
  equal(
    errorOf((checker) => checker.setRecord('alarm', Uint8Array.of(0x08, 1, 0x10, 1), noBytes)),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('alarm', Uint8Array.of(0x08), noBytes)),
    /record of alarm/,
  );
  equal(
    errorOf((checker) => checker.setRecord('members', utf8('a1'), utf8('{"id":161}'))),
    'none',
  );
  match(
    errorOf((checker) => checker.setRecord('members', utf8('a2'), utf8('{"id":161}'))),
    /a member is stored under its id/,
  );
  match(
    errorOf((checker) => checker.setRecord('members_removed', utf8('x'), noBytes)),
    /a removed member is stored under its id/,
  );
});
