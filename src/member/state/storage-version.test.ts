// Proves: the storage version can be told while a snapshot replaces the records, and follows them afterwards.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { MembershipStore } from '../../cluster/store.js';
import { buckets, storageVersionKey } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { memberDefaults } from '../config/options.js';
import { StorageVersion } from './storage-version.js';

test('the storage version changes only once the records have been replaced', () => {
  const own = { ...memberDefaults, memberId: 1n as MemberId, clusterId: 1n as ClusterId, name: 'a', clientUrls: [] };
  const values = new MemoryValues();
  values.setRecord(buckets.meta, storageVersionKey, utf8('3.6.0'));
  const version = new StorageVersion(own, { values, members: new MembershipStore(1), log: silentLogger });
  values.deleteRecord(buckets.meta, storageVersionKey);
  equal(version.current, '3.6.0');
  values.setRecord(buckets.meta, storageVersionKey, utf8('3.7.0'));
  version.sync();
  equal(version.current, '3.7.0');
});
