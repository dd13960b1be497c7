// Proves: the alarms of a removed member end through the log, on all members, and no others do.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import type { MemberId } from '../../base/ids.js';
import { AlarmRequest_AlarmAction, AlarmRequestSchema, AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { backgroundContext, requestField } from '../ports/member-api.js';

const { NOSPACE, CORRUPT, NONE } = AlarmType;

function raise(member: TestMember, memberID: bigint, alarm: AlarmType): void {
  const request = create(AlarmRequestSchema, { action: AlarmRequest_AlarmAction.ACTIVATE, memberID, alarm });
  member.propose(requestField.alarm, toBinary(AlarmRequestSchema, request));
}

const alarmsOf = ({ assembled }: TestMember) =>
  assembled.alarms.list(NONE).map(({ memberId, alarm }) => [memberId, alarm]);

for (const role of ['follower', 'leader'])
  test(`a removed ${role} takes its alarms along`, () => {
    const cluster = new MemoryCluster(3, { strictReconfigCheck: false });
    const leader = cluster.untilLeader();
    const [one, other] = cluster.members.filter((member) => member !== leader) as [TestMember, TestMember];
    const [removed, staying] = role === 'leader' ? [leader, [one, other]] : [other, [one, leader]];
    for (const alarm of [NOSPACE, CORRUPT]) raise(leader, removed.id, alarm);
    // 0 stands for a corrupt member that could not be identified.
    const kept = [
      [one.id, NOSPACE],
      [0n as MemberId, CORRUPT],
    ] as const;
    for (const [id, alarm] of kept) raise(leader, id, alarm);
    cluster.settle();
    one.assembled.reconfiguration.remove(removed.id, { context: backgroundContext, changed() {}, failed() {} });
    cluster.until(() => staying.every((member) => alarmsOf(member).length === 2), 'two alarms are left');

    // As by a corruption check that was still running.
    raise(one, removed.id, CORRUPT);
    cluster.until(() => alarmsOf(one).length === 3, 'the late alarm is raised');
    cluster.pass(1_000);
    deepEqual(staying.map(alarmsOf), [kept, kept]);
  });
