// Proves: Status reports any quota and any alarm.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { AlarmStore } from '../apply/alarm-store.js';
import { noBytes } from '../base/bytes.js';
import { AlarmType, StatusResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import type { Method } from '../wire/grpc/service.js';
import { maintenanceMethods } from './maintenance.js';

function statusWith(quotaBytes: number, alarmType?: number) {
  const { answers, values, memberId } = new SoloMember();
  const alarms = new AlarmStore(values);
  if (alarmType !== undefined) alarms.activate(memberId, alarmType);
  const sizes = { raftIndex: 9, appliedIndex: 8, sizeBytes: () => 100, sizeInUseBytes: () => 50 };
  const standing = { storageVersion: '3.7.0', isLearner: false, downgrade: { enabled: false, targetVersion: '' } };
  const maintenance = { alarms, quotaBytes, ...sizes, ...standing, defragment() {}, hash() {}, hashKv() {} };
  const status = new Map(maintenanceMethods(answers, maintenance, { defragBegan() {}, defragEnded() {} })).get(
    '/etcdserverpb.Maintenance/Status',
  );
  const call = new RecordingCall(status as Method);
  call.write(noBytes);
  return fromBinary(StatusResponseSchema, call.sent[0] ?? noBytes);
}

test('an unlimited quota is reported as -1, like the flag in etcd', () => {
  equal(statusWith(Number.POSITIVE_INFINITY).dbSizeQuota, -1n);
  equal(statusWith(8 * 2 ** 30).dbSizeQuota, 8n * 2n ** 30n);
});

test('alarms are listed, those of an unknown type by number', () => {
  deepEqual(statusWith(1, AlarmType.NOSPACE).errors, ['memberID:162 alarm:NOSPACE']);
  deepEqual(statusWith(1, 7).errors, ['memberID:162 alarm:7']);
});
