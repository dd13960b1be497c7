/** Applies cluster-wide requests: the cluster version, downgrades, and the names and client URLs of members. */
import { utf8 } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';
import type { MembershipRecord } from '../cluster/store.js';
import type {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  DowngradeInfoSetRequest,
} from '../gen/membershippb/membership_pb.js';
import type { Store } from '../mvcc/store.js';
import type { ValueStore } from '../mvcc/value-store.js';
import type { ApplyDeps } from './apply-deps.js';
import type { Outcome } from './outcome.js';

export function setVersion({ ver }: ClusterVersionSetRequest, { members, store }: ApplyDeps): Outcome {
  return writeRecords(store, members.setVersion(ver));
}

export function setAttributes(request: ClusterMemberAttrSetRequest, { members, store }: ApplyDeps): Outcome {
  const { name = '', clientUrls = [] } = request.memberAttributes ?? {};
  return writeRecords(store, members.setAttributes(request.memberID as MemberId, name, clientUrls));
}

export function setDowngrade({ enabled, ver }: DowngradeInfoSetRequest, { members, store }: ApplyDeps): Outcome {
  return writeRecords(store, members.setDowngrade({ enabled, targetVersion: enabled ? ver : '' }));
}

function writeRecords({ values, revision }: Store, records: readonly MembershipRecord[]): Outcome {
  recordMembership(values, records);
  return { kind: 'done', revision };
}

/** Writes the records that a change to the membership store has returned. */
export function recordMembership(values: ValueStore, records: readonly MembershipRecord[]): void {
  for (const { bucket, key, value } of records) {
    if (value === undefined) values.deleteRecord(bucket, utf8(key));
    else values.setRecord(bucket, utf8(key), value);
  }
}
