// Proves: a committed entry is never ignored or half applied because this version cannot read it, and
// what etcd 3.5 says about its cluster is applied in spite of users and alarms, as etcd does.
import { equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { allowAllGuard } from '../auth/guard.js';
import { noBytes, text, utf8 } from '../base/bytes.js';
import { Unservable } from '../base/storage/unservable.js';
import { AlarmRequest_AlarmAction, AlarmRequestSchema, AlarmType } from '../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { buckets, clusterVersionKey } from '../mvcc/buckets.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { defaultV2Request, type V2Request, writeV2Request } from '../wire/messages/v2-request.js';
import { Writer } from '../wire/proto/writer.js';
import { type RequestField, requestField } from './request-field.js';

const waiter = { context: backgroundContext, applied() {}, failed() {} };

test('a request of a later version stops the member', () => {
  const member = new SoloMember();
  const { revision } = member;
  member.propose(2000 as RequestField, noBytes, 0, 0, waiter);
  throws(
    () => member.settle(),
    (error) => error instanceof Unservable && error.message.includes('does not know (field 2000)'),
  );
  equal(member.revision, revision);
});

test('a request that is cut off is a broken rule, also for a put', () => {
  for (const field of [requestField.put, requestField.deleteRange]) {
    const member = new SoloMember();
    const cutOff = Uint8Array.of(0x0a, 1, 97, 0x12, 9, 98);
    member.propose(field, cutOff, 0, cutOff.length, waiter);
    throws(() => member.settle(), /can be decoded/);
    equal(member.store.revision, 1);
  }
});

for (const alarm of [AlarmType.NONE, AlarmType.NOSPACE, AlarmType.CORRUPT]) {
  test(`etcd 3.5 sets the version without a user, under the alarm ${AlarmType[alarm]}`, () => {
    const member = new SoloMember(undefined, { ...allowAllGuard, allowsAll: false, checkRoot: () => 'userEmpty' });
    const action = AlarmRequest_AlarmAction.ACTIVATE;
    const raise = toBinary(AlarmRequestSchema, create(AlarmRequestSchema, { action, memberID: 1n, alarm }));
    member.propose(requestField.alarm, raise, 0, raise.length, waiter);
    const writer = new Writer();
    writeV2Request(writer, { ...defaultV2Request, method: 'PUT', path: '/0/version', value: utf8('3.5.0') });
    // Only etcd's requests have an id.
    const request = Uint8Array.of(0x08, 1, ...writer.copy());
    member.propose(requestField.v2, request, 0, request.length, waiter);
    member.settle();
    equal(text(member.values.getRecord(buckets.cluster, utf8(clusterVersionKey)) ?? noBytes), '3.5.0');
  });
}

test('a v2 write that etcd 3.5 refuses for lack of the key does not end the member, but one that it applies does', () => {
  const applyForeign = (fields: Partial<V2Request>) => {
    const member = new SoloMember();
    const writer = new Writer();
    writeV2Request(writer, { ...defaultV2Request, method: 'PUT', path: '/1/b?ro', ...fields });
    const request = Uint8Array.of(0x08, 1, ...writer.copy().map((byte) => (byte === 0x3f ? 0xfc : byte)));
    member.propose(requestField.v2, request, 0, request.length, waiter);
    member.settle();
    return member.revision;
  };
  for (const rejected of [
    { method: 'DELETE' },
    { prevExist: true },
    { prevValue: 'a' },
    { prevIndex: 7n },
    { isRefresh: true },
  ])
    equal(applyForeign(rejected), 1);
  for (const applied of [{}, { method: 'POST' }, { prevExist: false, prevValue: 'a' }])
    throws(() => applyForeign(applied), Unservable);
});
