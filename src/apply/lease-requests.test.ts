// Proves: a lease's remaining time survives a restart when it does in etcd, also once a renewal has cleared it.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import type { LeaseId } from '../base/ids.js';
import { LeaseCheckpointRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { LeaseStore } from '../lease/store.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { checkpointLeases } from './lease-requests.js';

const ID = 7n as LeaseId;

for (const [version, persistCheckpoints, afterRestart] of [
  ['3.5.0', false, 60],
  ['3.5.0', true, 20],
  [undefined, true, 20],
  ['3.6.0', false, 20],
] as const) {
  test(`at cluster version ${version}, ${persistCheckpoints ? 'with' : 'without'} the flag, ${afterRestart} s are left`, () => {
    const values = new MemoryValues();
    const leases = new LeaseStore(values, 1);
    leases.grant(ID, 60);
    const deps = { leases, members: { version }, store: { revision: 1 }, persistCheckpoints };
    const seconds = [20n, 0n].map((remainingTTL) => {
      checkpointLeases(create(LeaseCheckpointRequestSchema, { checkpoints: [{ ID, remainingTTL }] }), deps as never);
      const restarted = new LeaseStore(values, 1);
      restarted.load(Number.POSITIVE_INFINITY);
      return restarted.initialTtlSecondsOf(restarted.slotOf(ID));
    });
    deepEqual(seconds, [afterRestart, 60]);
  });
}
