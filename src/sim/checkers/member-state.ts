/**
 * Compares the complete replicated state of a member with the model's after the same entry, including what is derived
 * or cached. Responses show only a part of that state, and often only after a second fault.
 *
 * Nothing here reads the disk, so a check changes nothing in the run. `disk-images.ts` checks the values.
 */
import { AlarmStore } from '../../apply/alarm-store.js';
import { AuthStore } from '../../auth/store.js';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import { MembershipStore } from '../../cluster/store.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { LeaseStore } from '../../lease/store.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import type { ReplicatedState } from '../../member/state/replicated-state.js';
import { readCompactions } from '../../mvcc/compaction.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { storeLease } from '../../v2/marker-leases.js';
import type { Node } from '../../v2/node.js';
import type { V2Store } from '../../v2/store.js';
import type { ConfState } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import { stateText } from '../v2/model.js';
import type { ModelNode } from '../v2/model-nodes.js';
import { type AuthState, protectedKeys, rangeOf } from './auth-model.js';
import { assert, assertEq } from './checker.js';
import type { Membership } from './members-model.js';
import type { Model, ModelLease } from './model.js';
import { checkQuotaUsage } from './quota-usage.js';
import { ExpectedHistory } from './stored-history.js';

type RecordedState = Pick<ReplicatedState, 'leases' | 'auth' | 'alarms' | 'members'>;
export type MemberState = RecordedState & Pick<ReplicatedState, 'store' | 'v2'>;

const listText = (items: Iterable<unknown>): string => [...items].map(String).sort().join(', ');

/** Compares a member's state with the model. Call it between entries, after the model has caught up. */
export function checkMember(model: Model, host: SimHost, when: string): void {
  const { assembled, values, id } = host;
  const { applied, revision } = assembled.member;
  const what = `state of member ${id.toString(16)} ${when}, at entry ${applied}`;
  const expected = new ExpectedState(model, applied);
  expected.check(what, assembled);
  assertEq(`${what}: the revision in responses`, String(revision), String(expected.history.revision));
  expected.checkRecorded(`${what}, as recorded`, recordedState(values));
  const { scheduled, finished } = readCompactions({ values });
  const { compacted } = expected.history;
  assertEq(`${what}: the recorded compaction`, String(Math.max(scheduled, finished)), String(compacted));
  const isFinished = finished === compacted;
  assert(isFinished === assembled.store.compactor.idle, () => `${what}: ${finished} is the last finished compaction`);
  const { quotas } = host.server.services;
  if (quotas?.isCounting === false) checkQuotaUsage(quotas, expected.history.live);
}

/** What a restart would load from the records, if they were committed now. */
function recordedState(values: ValueStore): RecordedState {
  const [leases, members] = [new LeaseStore(values, 0), new MembershipStore(0)];
  leases.load(Number.POSITIVE_INFINITY);
  loadMembers(values, members);
  return {
    leases,
    members,
    auth: new AuthStore(values, { revoke() {}, revokeAll() {} }),
    alarms: new AlarmStore(values),
  };
}

/** The model's state after one entry. */
export class ExpectedState {
  readonly history: ExpectedHistory;
  readonly #model: Model;
  readonly #index: number;
  readonly #leases: ReadonlyMap<bigint, ModelLease>;

  constructor(model: Model, index: number) {
    assert(index <= model.applied, () => `a member is at entry ${index}, which nobody has applied`);
    this.history = new ExpectedHistory(model, index);
    this.#model = model;
    this.#index = index;
    this.#leases = model.leasesAt(index);
  }

  check(what: string, state: MemberState): void {
    const { store, leases, v2 } = state;
    const { history } = this;
    assertEq(`${what}: the revision`, String(store.revision), String(history.revision));
    assertEq(`${what}: the compacted revision`, String(store.compactedRevision), String(history.compacted));
    history.checkIndex(what, store.index, !store.compactor.idle);
    this.checkRecorded(what, state);
    this.#checkAttachedKeys(what, leases);
    this.#checkV2(what, v2);
    this.#checkLogins(what, state.auth);
  }

  /** A signed token cannot be revoked, so the member must know the oldest auth revision that is valid for each user. */
  #checkLogins(what: string, auth: AuthStore): void {
    const model = this.#model.auth;
    for (const name of model.at(this.#index).users.keys()) {
      const { revision } = model.lastWithOtherPassword(name, this.#index) ?? {};
      const isAccepted =
        revision !== undefined && (auth.isLoginValid(name, revision) || auth.isCallValid(name, revision));
      assert(!isAccepted, () => `${what}: the logins of ${name} with the password of auth revision ${revision} go on`);
    }
  }

  checkRecorded(what: string, { leases, auth, alarms, members }: RecordedState): void {
    const [model, index] = [this.#model, this.#index];
    this.#checkLeases(what, leases);
    checkAuth(what, auth, model.auth.at(index));
    checkAlarms(what, alarms, model.spaceAlarms.at(index));
    const found = { members: members.list(), removed: members.removed, version: members.version };
    assertEq(`${what}: the membership`, membershipText(found), membershipText(model.members.at(index)));
  }

  #checkLeases(what: string, leases: LeaseStore): void {
    for (const [id, { ttlSeconds, remainingSeconds }] of this.#leases) {
      const slot = leases.slotOf(id as LeaseId);
      assert(slot >= 0, () => `${what}: lease ${id} is missing`);
      const [ttl, remaining] = [leases.ttlSecondsOf(slot), leases.checkpointedSecondsOf(slot)];
      assert(
        ttl === ttlSeconds && remaining === (remainingSeconds ?? remaining),
        () =>
          `${what}: lease ${id} has ${ttl} s and a checkpoint of ${remaining}, wanted ${ttlSeconds} and ${remainingSeconds}`,
      );
    }
    const listed = leases.copyIds().filter((id) => id !== noLease).length;
    assertEq(`${what}: the number of leases`, `${leases.size} ${listed}`, `${this.#leases.size} ${this.#leases.size}`);
  }

  #checkAttachedKeys(what: string, leases: LeaseStore): void {
    const found = [...this.#leases.keys()].flatMap((id) => {
      const slot = leases.slotOf(id as LeaseId);
      if (leases.keyCountOf(slot) === 0) return [];
      return leases.sampleKeysOf(slot, Number.POSITIVE_INFINITY, 0).keys.map((key) => `${id} ${keyText(key)}`);
    });
    const expected = this.history.live
      .filter(({ lease }) => lease !== noLease)
      .map(({ key, lease }) => `${lease} ${key}`);
    assertEq(`${what}: the keys of leases`, listText(found), listText(expected));
  }

  #checkV2(what: string, v2: V2Store): void {
    const model = this.#model.v2;
    const index = model.indexAfter(this.#index);
    const state = this.#leases.has(storeLease) ? 'open' : 'closed';
    assertEq(`${what}: the v2 store`, `${v2.state} ${v2.index}`, `${state} ${index}`);
    const nodes = model.at(index);
    assertEq(`${what}: the v2 nodes`, stateText(new Map(nodesBelow(v2.root))), stateText(nodes));
    const nextMs = Math.min(...[...nodes.values()].map(({ expiresMs }) => expiresMs || Number.POSITIVE_INFINITY));
    assertEq(`${what}: the next v2 expiry`, String(v2.nextExpiryMs), String(nextMs));
  }
}

function* nodesBelow({ children }: Node): Iterable<[string, ModelNode]> {
  for (const node of children?.values() ?? []) {
    const { path, valueText: value, created, modified, expiresMs } = node;
    yield [path, { isDirectory: node.children !== undefined, value, created, modified, expiresMs }];
    yield* nodesBelow(node);
  }
}

function checkAuth(what: string, auth: AuthStore, model: AuthState): void {
  assertEq(`${what}: authentication`, `${auth.isEnabled} ${auth.revision}`, `${model.isEnabled} ${model.revision}`);
  const users = auth.users.map((name) => {
    const { password = noBytes, roles = [] } = auth.user(name) ?? {};
    return `${name} ${btoa(text(password))} [${listText(roles)}]`;
  });
  const wantedUsers = [...model.users].map(([name, { hash = '', roles }]) => `${name} ${hash} [${listText(roles)}]`);
  assertEq(`${what}: the users`, listText(users), listText(wantedUsers));
  assertEq(`${what}: the roles`, listText(auth.roles), listText(model.roles.keys()));
  for (const [role, permissions] of model.roles) {
    if (role === 'root') continue;
    const held = auth.permissionsOf(role) ?? [];
    // As in etcd, a range that is granted again may be held twice.
    const isRight =
      held.every((each) => permissions.has(rangeOf(each))) &&
      [...permissions].every(([range, type]) => held.some((each) => rangeOf(each) === range && each.permType === type));
    assert(isRight, () => `${what}: the permissions of ${role} differ`);
  }
  if (model.isEnabled) checkAccessDecisions(what, auth, model);
}

/** Checks what each user may access. This also fills the permission cache, so the next check detects stale entries. */
function checkAccessDecisions(what: string, auth: AuthStore, expected: AuthState): void {
  for (const name of expected.users.keys())
    for (const key of protectedKeys)
      for (const access of ['read', 'write'] as const) {
        const isPermitted = auth.checkAccess(name, expected.revision, access, utf8(key), noBytes) === undefined;
        assert(
          isPermitted === expected.permits(name, access, key),
          () => `${what}: ${name} ${isPermitted ? 'may' : 'may not'} ${access} ${key}`,
        );
      }
}

function checkAlarms(what: string, alarms: AlarmStore, expected: ReadonlyMap<bigint, boolean>): void {
  const found = alarms
    .list(AlarmType.NOSPACE)
    .map(({ memberId }) => [memberId, alarms.autoDisarmMembers.has(memberId)]);
  assertEq(`${what}: the alarms`, `${alarms.noSpace} ${listText(found)}`, `${expected.size > 0} ${listText(expected)}`);
}

function membershipText({ members, removed, version }: Membership): string {
  const lines = members.map((each) => [each.id, each.name, each.isLearner, each.peerUrls, each.clientUrls].join(' '));
  return `${listText(lines)}; removed ${listText(removed)}; version ${version}`;
}

export function checkVoters(
  what: string,
  found: { readonly [Kind in 'voters' | 'learners']: Readonly<ConfState[Kind]> },
  { members }: Membership,
): void {
  const idsOf = (isLearner: boolean) =>
    listText(members.filter((each) => each.isLearner === isLearner).map(({ id }) => id));
  assertEq(what, `${listText(found.voters)}; ${listText(found.learners)}`, `${idsOf(false)}; ${idsOf(true)}`);
}
