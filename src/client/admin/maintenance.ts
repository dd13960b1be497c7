/** Maintenance operations: status, snapshots, defragmentation, alarms and downgrades. */
import {
  AlarmRequestAlarmAction,
  AlarmType,
  DowngradeRequestDowngradeAction,
  kvService,
  maintenanceService,
} from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { revisionOf } from '../kv/requests.js';
import { printable } from '../printable.js';
import { responsesTo } from '../responses.js';
import { requireRevision } from './snapshot-revision.js';

/** The status of the member that responded. */
export interface MemberStatus {
  readonly memberId: bigint;
  /** `0n` if the member has no leader. */
  readonly leaderId: bigint;
  readonly version: string;
  readonly revision: number;
  readonly isLearner: boolean;
  readonly raftTerm: number;
  /** The index of the last committed log entry. */
  readonly raftIndex: number;
  /** The index of the last entry that this member has applied. */
  readonly appliedIndex: number;
  readonly databaseBytes: number;
  /** The database size, excluding space that defragmentation would free. */
  readonly databaseBytesInUse: number;
  /** Problems that the member reports. */
  readonly errors: readonly string[];
}

export type AlarmKind = 'noSpace' | 'corrupt';

/** An active alarm, and the member that it was raised for. */
export interface Alarm {
  readonly memberId: bigint;
  readonly kind: AlarmKind;
}

const alarmTypes = { noSpace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const;

/**
 * Status, snapshots and other maintenance calls, available as `etcd.maintenance`. Most of them apply to a single
 * member, which you select by its endpoint:
 *
 *     await etcd.maintenance.status({ endpoint: 'http://a:2379' });
 */
export class Maintenance {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  async status(options?: CallOptions): Promise<MemberStatus> {
    const status = await this.#caller.call(maintenanceService.status, {}, options);
    const { header, leader, version, isLearner, raftTerm, raftIndex, raftAppliedIndex, dbSize, errors } = status;
    return printable({
      memberId: header?.memberId ?? 0n,
      leaderId: leader,
      version,
      revision: header?.revision ?? 0,
      isLearner,
      raftTerm,
      raftIndex,
      appliedIndex: raftAppliedIndex,
      databaseBytes: dbSize,
      databaseBytesInUse: status.dbSizeInUse,
      errors,
    });
  }

  /**
   * Streams a snapshot of a member's data in chunks. Restore the file with `quorateutl snapshot restore` or etcd's
   * `etcdutl`.
   *
   * It first confirms that the member has every acknowledged write, which needs a quorum and fails on a learner. With
   * `allowStale`, it saves the member's own state, which may lack such writes.
   *
   *     await pipeline(etcd.maintenance.snapshot(), createWriteStream('backup.db'));
   */
  async *snapshot(
    options: { readonly allowStale?: boolean } & CallOptions = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const { allowStale = false, ...given } = options;
    // The download must not move to a member that is cut off.
    const call = allowStale ? given : { requireLeader: true, ...given };
    const confirmed = allowStale
      ? undefined
      : await this.#caller.call(kvService.range, { key: Uint8Array.of(0), countOnly: true }, call);
    for await (const { header, blob } of responsesTo(this.#caller, maintenanceService.snapshot, {}, call)) {
      requireRevision(header, confirmed?.header?.revision ?? 0);
      yield blob;
    }
  }

  /**
   * Returns unused space to the file system. A Quorate member keeps serving while it defragments, but a member
   * that runs etcd serves no requests during that time.
   */
  async defragment(options?: CallOptions): Promise<void> {
    await this.#caller.call(maintenanceService.defragment, {}, options);
  }

  /**
   * Returns a hash of all keys at a revision, by default the latest. Members with the same data return the same hash.
   */
  async hash(options: { readonly revision?: number } & CallOptions = {}): Promise<{ hash: number; revision: number }> {
    const response = await this.#caller.call(
      maintenanceService.hashKV,
      { revision: revisionOf(options.revision) },
      options,
    );
    return { hash: response.hash, revision: response.hashRevision || (response.header?.revision ?? 0) };
  }

  /**
   * Transfers leadership to another member. Pass the current leader's endpoint as the option `endpoint`, because only
   * the leader accepts this call.
   */
  async moveLeader(memberId: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(maintenanceService.moveLeader, { targetID: memberId }, options);
  }

  async alarms(options?: CallOptions): Promise<readonly Alarm[]> {
    const request = { action: AlarmRequestAlarmAction.GET };
    const { alarms } = await this.#caller.call(maintenanceService.alarm, request, options);
    return alarms.map(({ memberID, alarm }) =>
      printable({ memberId: memberID, kind: alarm === AlarmType.CORRUPT ? 'corrupt' : 'noSpace' }),
    );
  }

  /** Disarms an alarm. Once `noSpace` is disarmed, the cluster accepts writes again. */
  async disarm({ memberId, kind }: Alarm, options?: CallOptions): Promise<void> {
    const request = { action: AlarmRequestAlarmAction.DEACTIVATE, memberID: memberId, alarm: alarmTypes[kind] };
    await this.#caller.call(maintenanceService.alarm, request, options);
  }

  /**
   * Starts (`enable`) or cancels (`cancel`) a downgrade. `validate` only checks whether the cluster can be downgraded
   * to `version`, such as `3.6`.
   */
  async downgrade(action: 'validate' | 'enable' | 'cancel', version = '', options?: CallOptions): Promise<void> {
    const { VALIDATE, ENABLE, CANCEL } = DowngradeRequestDowngradeAction;
    const actions = { validate: VALIDATE, enable: ENABLE, cancel: CANCEL };
    if (!Object.hasOwn(actions, action))
      throw new TypeError(`action must be 'validate', 'enable' or 'cancel', not '${action}'`);
    await this.#caller.call(maintenanceService.downgrade, { action: actions[action], version }, options);
  }
}
