/**
 * All kinds of requests that a log entry can hold. Each has a row with its name, its cost, the alarms that reject it,
 * the permissions that it needs, its text in log messages, its span attributes, and the function that applies it.
 *
 * A new kind needs a row here and the function that the row names.
 */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import type { AuthError } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';
import type { Work } from '../base/tasks/work.js';
import { InternalAuthenticateRequestSchema } from '../gen/etcdserverpb/raft_internal_pb.js';
import {
  type AlarmRequest,
  AlarmRequestSchema,
  AuthDisableRequestSchema,
  AuthEnableRequestSchema,
  AuthRoleAddRequestSchema,
  AuthRoleDeleteRequestSchema,
  AuthRoleGrantPermissionRequestSchema,
  AuthRoleRevokePermissionRequestSchema,
  AuthUserAddRequestSchema,
  AuthUserChangePasswordRequestSchema,
  AuthUserDeleteRequestSchema,
  AuthUserGrantRoleRequestSchema,
  AuthUserRevokeRoleRequestSchema,
  LeaseCheckpointRequestSchema,
  LeaseGrantRequestSchema,
  LeaseRevokeRequestSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import {
  ClusterMemberAttrSetRequestSchema,
  ClusterVersionSetRequestSchema,
  DowngradeInfoSetRequestSchema,
} from '../gen/membershippb/membership_pb.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { v2Field } from '../wire/messages/raft-request.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { decodeV2Request } from '../wire/messages/v2-request.js';
import { type DecodeFailure, decodeFailure } from '../wire/proto/failure.js';
import type { Attributes } from '../wire/traces/span.js';
import { hasAutoDisarm } from './alarm-store.js';
import type { ApplyDeps } from './apply-deps.js';
import {
  addRole,
  addUser,
  authenticate,
  changePassword,
  deleteRole,
  deleteUser,
  disableAuth,
  enableAuth,
  grantPermission,
  grantRole,
  revokePermission,
  revokeRole,
} from './auth-requests.js';
import { setAttributes, setDowngrade, setVersion } from './cluster-requests.js';
import {
  compactionAttributes,
  deleteRangeAttributes,
  leaseGrantAttributes,
  leaseRevokeAttributes,
  putAttributes,
  rangeAttributes,
  txnAttributes,
} from './kind-attributes.js';
import {
  compactionText,
  deleteRangeText,
  leaseGrantText,
  leaseRevokeText,
  putText,
  rangeText,
  txnText,
} from './kind-text.js';
import { checkpointLeases, grantLease, revokeLease } from './lease-requests.js';
import type { Outcome } from './outcome.js';
import { type AuthContext, authorizeDelete, authorizePut, authorizeRevoke, authorizeTxn } from './permissions.js';
import { leaseGrantCost, putCost, txnCost } from './quota.js';
import { applyV2, v2Cost } from './v2-requests.js';

export interface RequestKind<Request = unknown> {
  /** The field of `InternalRaftRequest` that holds the request. */
  readonly field: number;
  /** The name in etcd's log messages. */
  readonly name: string;
  /** Whether a CORRUPT alarm rejects it. A NOSPACE alarm rejects every request that has a cost. */
  readonly failsWhenCorrupt?: boolean;
  /** Undefined if the bytes cannot be decoded. The request may point into them. */
  decode(bytes: Bytes, start: number, end: number): Request | undefined;
  /** Bytes that it may add to the store; 0 if left out. */
  cost?(request: Request): number;
  /** Returns an error if the caller lacks permission. Left out if the request is checked before it is proposed. */
  authorize?(query: AuthContext, request: Request): AuthError | Work<AuthError>;
  /** Whether it is applied regardless of alarms and permissions. */
  skipsChecks?(request: Request): boolean;
  /** The text of the request in log messages. If left out, they show only the name. */
  text?(request: Request): string;
  /** The attributes of the request's span. If left out, it has no span of its own. */
  attributes?(request: Request): Attributes;
  /** Applies the request of the entry at `index`. May skip building the response if `hasWaiter` is false. */
  apply(request: Request, deps: ApplyDeps, hasWaiter: boolean, index: number): Outcome | Work<Outcome>;
}

export const requests = {
  // No member proposes this any more, because reads are not replicated.
  range: defineKind({
    field: 3,
    name: 'range',
    failsWhenCorrupt: true,
    decode: decoderOf(RangeRequest),
    text: rangeText,
    attributes: rangeAttributes,
    apply: applyNoop,
  }),
  put: defineKind({
    field: 4,
    name: 'put',
    failsWhenCorrupt: true,
    decode: decoderOf(PutRequest),
    cost: putCost,
    authorize: authorizePut,
    text: putText,
    attributes: putAttributes,
    apply: (request, { kv }) => kv.put(request),
  }),
  deleteRange: defineKind({
    field: 5,
    name: 'delete_range',
    failsWhenCorrupt: true,
    decode: decoderOf(DeleteRangeRequest),
    authorize: authorizeDelete,
    text: deleteRangeText,
    attributes: deleteRangeAttributes,
    apply: (request, { kv }, hasWaiter) => kv.deleteRange(request, hasWaiter),
  }),
  txn: defineKind({
    field: 6,
    name: 'txn',
    failsWhenCorrupt: true,
    decode: decoderOf(TxnRequest),
    cost: (request: TxnRequest) => txnCost(request),
    authorize: authorizeTxn,
    text: (request: TxnRequest) => txnText(request),
    attributes: txnAttributes,
    apply: (request, { kv }, hasWaiter) => kv.txn(request, hasWaiter),
  }),
  compaction: defineKind({
    field: 7,
    name: 'compaction',
    failsWhenCorrupt: true,
    decode: decoderOf(CompactionRequest),
    text: compactionText,
    attributes: compactionAttributes,
    apply: (request, { kv }) => kv.compaction(request, 0),
  }),
  leaseGrant: defineKind({
    field: 8,
    name: 'lease_grant',
    failsWhenCorrupt: true,
    decode: generatedDecoder(LeaseGrantRequestSchema),
    cost: () => leaseGrantCost,
    text: leaseGrantText,
    attributes: leaseGrantAttributes,
    apply: grantLease,
  }),
  leaseRevoke: defineKind({
    field: 9,
    name: 'lease_revoke',
    failsWhenCorrupt: true,
    decode: generatedDecoder(LeaseRevokeRequestSchema),
    authorize: authorizeRevoke,
    text: leaseRevokeText,
    attributes: leaseRevokeAttributes,
    apply: revokeLease,
  }),
  alarm: defineKind({
    field: 10,
    name: 'alarm',
    decode: generatedDecoder(AlarmRequestSchema),
    apply: (request: AlarmRequest, { alarms, store }) => {
      const changed = alarms.apply(request.action, request.memberID as MemberId, request.alarm, hasAutoDisarm(request));
      return { kind: 'alarm', revision: store.revision, alarms: changed };
    },
  }),
  leaseCheckpoint: defineKind({
    field: 11,
    name: 'lease_checkpoint',
    decode: generatedDecoder(LeaseCheckpointRequestSchema),
    apply: checkpointLeases,
  }),
  authEnable: authKind(1000, 'auth_enable', AuthEnableRequestSchema, enableAuth),
  authDisable: authKind(1011, 'auth_disable', AuthDisableRequestSchema, disableAuth),
  authenticate: defineKind({
    field: 1012,
    name: 'authenticate',
    decode: generatedDecoder(InternalAuthenticateRequestSchema),
    apply: authenticate,
  }),
  userAdd: authKind(1100, 'auth_user_add', AuthUserAddRequestSchema, addUser),
  userDelete: authKind(1101, 'auth_user_delete', AuthUserDeleteRequestSchema, deleteUser),
  userChangePassword: authKind(1103, 'auth_user_change_password', AuthUserChangePasswordRequestSchema, changePassword),
  userGrantRole: authKind(1104, 'auth_user_grant_role', AuthUserGrantRoleRequestSchema, grantRole),
  userRevokeRole: authKind(1105, 'auth_user_revoke_role', AuthUserRevokeRoleRequestSchema, revokeRole),
  roleAdd: authKind(1200, 'auth_role_add', AuthRoleAddRequestSchema, addRole),
  roleDelete: authKind(1201, 'auth_role_delete', AuthRoleDeleteRequestSchema, deleteRole),
  roleGrantPermission: authKind(
    1203,
    'auth_role_grant_permission',
    AuthRoleGrantPermissionRequestSchema,
    grantPermission,
  ),
  roleRevokePermission: authKind(
    1204,
    'auth_role_revoke_permission',
    AuthRoleRevokePermissionRequestSchema,
    revokePermission,
  ),
  clusterVersionSet: defineKind({
    field: 1300,
    name: 'cluster_version_set',
    decode: generatedDecoder(ClusterVersionSetRequestSchema),
    apply: setVersion,
  }),
  clusterMemberAttrSet: defineKind({
    field: 1301,
    name: 'cluster_member_attr_set',
    decode: generatedDecoder(ClusterMemberAttrSetRequestSchema),
    apply: setAttributes,
  }),
  v2: defineKind({
    field: v2Field,
    name: 'v2',
    failsWhenCorrupt: true,
    decode: decodeV2Request,
    cost: v2Cost,
    authorize: ({ guard, caller }) => guard.checkRoot(caller),
    // etcd 3.5 applies its own v2 requests without checks, and uses them to publish its members.
    skipsChecks: ({ isFromEtcd }) => isFromEtcd,
    apply: applyV2,
  }),
  downgradeInfoSet: defineKind({
    field: 1302,
    name: 'downgrade_info_set',
    decode: generatedDecoder(DowngradeInfoSetRequestSchema),
    apply: setDowngrade,
  }),
};

/** Keeps the field number as a literal type, and makes all functions of a row take the same request type. */
function defineKind<const Field extends number, Request>(row: RequestKind<Request> & { readonly field: Field }) {
  return row;
}

/** A request that changes users, roles or permissions. Only callers with the role root may make it. */
function authKind<const Field extends number, Schema extends DescMessage>(
  field: Field,
  name: string,
  schema: Schema,
  apply: (request: MessageShape<Schema>, deps: ApplyDeps) => Outcome,
) {
  const authorize = ({ guard, caller }: AuthContext) => guard.checkRoot(caller);
  return defineKind({ field, name, decode: generatedDecoder(schema), authorize, apply });
}

function applyNoop(_request: unknown, { store }: ApplyDeps): Outcome {
  return { kind: 'done', revision: store.revision };
}

function decoderOf<Request extends { decode(bytes: Bytes, start: number, end: number): DecodeFailure }>(
  Request: new () => Request,
) {
  return (bytes: Bytes, start: number, end: number): Request | undefined => {
    const request = new Request();
    return request.decode(bytes, start, end) === decodeFailure.none ? request : undefined;
  };
}

function generatedDecoder<Schema extends DescMessage>(schema: Schema) {
  return (bytes: Bytes, start: number, end: number): MessageShape<Schema> | undefined => {
    const decoded = decodeGenerated(schema, bytes, start, end);
    return decoded.ok ? decoded.message : undefined;
  };
}

/** Most entries are clients' requests, which have low field numbers. They are found by index instead of in a map. */
const lowFields = 16;
const lowKinds: (RequestKind | undefined)[] = new Array(lowFields).fill(undefined);
const highKinds = new Map<number, RequestKind>();
for (const row of Object.values<RequestKind>(requests)) {
  if (row.field < lowFields) lowKinds[row.field] = row;
  else highKinds.set(row.field, row);
}

/** Looks up a request kind by its field number. Returns undefined if this version does not know the field. */
export function kindOf(field: number): RequestKind | undefined {
  return field < lowFields ? lowKinds[field] : highKinds.get(field);
}

/** The name in metrics: `LeaseGrant`. */
export function metricName(field: number): string {
  let name = metricNames.get(field);
  if (name === undefined) {
    name = kindOf(field)?.name.replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase()) ?? 'unknown';
    metricNames.set(field, name);
  }
  return name;
}

const metricNames = new Map<number, string>();
