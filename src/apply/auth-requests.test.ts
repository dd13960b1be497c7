// Proves: a new password is checked in etcd's order. It may be malformed, because clients may send the hash themselves.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { AuthUserAddRequestSchema, AuthUserChangePasswordRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { type RequestField, requestField } from './request-field.js';

const member = new SoloMember();

/** Returns the rejection, or the kind of the outcome. */
function apply<Schema extends DescMessage>(
  field: RequestField,
  schema: Schema,
  fields: MessageInitShape<Schema>,
): string {
  const bytes = toBinary(schema, create(schema, fields));
  let result = '';
  member.propose(field, bytes, 0, bytes.length, {
    context: backgroundContext,
    applied: (outcome) => {
      result = outcome.kind === 'rejected' ? outcome.error : outcome.kind;
    },
    failed: (error) => {
      result = error;
    },
  });
  member.settle();
  return result;
}

const changePassword = (name: string, hashedPassword: string) =>
  apply(requestField.userChangePassword, AuthUserChangePasswordRequestSchema, { name, hashedPassword });

test('a malformed hash is refused only for a user who needs one', () => {
  apply(requestField.userAdd, AuthUserAddRequestSchema, { name: 'ada', hashedPassword: 'aGFzaA==' });
  apply(requestField.userAdd, AuthUserAddRequestSchema, { name: 'cert', options: { noPassword: true } });
  equal(changePassword('ada', 'not base64'), 'noPasswordUser');
  equal(changePassword('ada', 'aGFzaA=='), 'done');
  equal(changePassword('cert', 'not base64'), 'done');
  equal(changePassword('eve', 'not base64'), 'userNotFound');
});

test('a hash in a committed entry is read as released versions have read it, not as etcd does', () => {
  apply(requestField.userAdd, AuthUserAddRequestSchema, { name: 'bob', hashedPassword: 'aGFzaA==' });
  equal(changePassword('bob', 'aGFz\naA=='), 'noPasswordUser');
  equal(changePassword('bob', 'aGFzaA==\n'), 'noPasswordUser');
  equal(changePassword('bob', 'aGF_aA=='), 'done');
});

test('a password in plain text does not end the member if etcd refuses the request before reading it', () => {
  apply(requestField.userAdd, AuthUserAddRequestSchema, { name: 'twice', hashedPassword: 'aGFzaA==' });
  equal(apply(requestField.userAdd, AuthUserAddRequestSchema, { name: 'twice', password: 'p' }), 'userExists');
  const change = { name: 'nobody', password: 'p' };
  equal(apply(requestField.userChangePassword, AuthUserChangePasswordRequestSchema, change), 'userNotFound');
});
