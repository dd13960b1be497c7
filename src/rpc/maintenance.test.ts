// Proves: Status reports any quota and any alarm, and the header of HashKV has the revision at which hashing began.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { AlarmStore } from '../apply/alarm-store.js';
import { noBytes } from '../base/bytes.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { AlarmType, Maintenance, StatusResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from '../server/fixtures/memory-servers.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import type { Method } from '../wire/grpc/service.js';
import { maintenanceMethods } from './maintenance.js';

function statusWith(quotaBytes: number, alarmType?: number, request = noBytes) {
  const { answers, values, memberId } = new SoloMember();
  const alarms = new AlarmStore(values);
  if (alarmType !== undefined) alarms.activate(memberId, alarmType);
  const sizes = {
    estimatedQuotaBytes: () => 700,
    raftIndex: 9,
    appliedIndex: 8,
    sizeBytes: () => 100,
    sizeInUseBytes: () => 50,
  };
  const state = { storageVersion: '3.7.0', isLearner: false, downgrade: { enabled: false, targetVersion: '' } };
  const maintenance = { alarms, quotaBytes, ...sizes, ...state, defragment() {}, hash() {}, hashKv() {} };
  const status = new Map(maintenanceMethods(answers, maintenance, { defragStarted() {}, defragEnded() {} })).get(
    '/etcdserverpb.Maintenance/Status',
  );
  const call = new RecordingCall(status as Method);
  call.write(request);
  return fromBinary(StatusResponseSchema, call.sent[0] ?? noBytes);
}

test('without a quota, an estimate is reported, or -1 on request', () => {
  const exactQuota = Uint8Array.of(0xc0, 0x3e, 1);
  const quotas = [Number.POSITIVE_INFINITY, 2 ** 33].flatMap((bytes) =>
    [noBytes, exactQuota].map((request) => statusWith(bytes, undefined, request).dbSizeQuota),
  );
  deepEqual(quotas, [700n, -1n, 2n ** 33n, 2n ** 33n]);
});

test('alarms are listed, those of an unknown type by number', () => {
  deepEqual(statusWith(1, AlarmType.NOSPACE).errors, ['memberID:162 alarm:NOSPACE']);
  deepEqual(statusWith(1, 7).errors, ['memberID:162 alarm:7']);
});

test('writes during a hash do not change the revision in its header', (t) => {
  const usual = { ...workSizes };
  t.after(() => Object.assign(workSizes, usual));
  workSizes.hashedBytes = 1;
  const servers = new MemoryServers(1);
  const member = servers.member(1);
  for (let i = 0; i < 99; i++) member.put(`k${i}`);
  servers.settle();
  const calls = [0n, 50n].map((revision) => servers.call(1, Maintenance.method.hashKV, { revision }));
  servers.turn();
  const put = member.put('later');
  servers.until(() => calls.every(({ ended }) => ended), 'the hashes');
  const revisions = calls.map(({ responses: [hash] }) => [hash?.header?.revision, hash?.hashRevision]);
  deepEqual([put, ...revisions], [['put'], [100n, 100n], [100n, 50n]]);
});

test('an alarm of an unknown type can be cleared, but not raised', () => {
  const servers = new MemoryServers(1);
  const errorOf = (action: number) =>
    servers.request(1, Maintenance.method.alarm, { action, alarm: 7 as AlarmType }).error;
  deepEqual([errorOf(1), errorOf(2)], ['etcdserver: unknown alarm type', '']);
});
