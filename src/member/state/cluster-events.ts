/**
 * Reacts to changes in the membership store: logs them, updates the connections to peers, and stops a member that was
 * removed or is too old for the cluster. The store itself is changed by the applied entry. Nothing here is replicated.
 */
import { check } from '../../base/check.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { apiVersion } from '../../base/version.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { compareVersions, minorOf, parseVersion, shortVersion, type Version } from '../../cluster/version.js';
import { type ConfChange, confChangeType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import type { PeerSync } from './peer-sync.js';
import type { PermanentStop } from './permanent-stop.js';
import type { StorageVersion } from './storage-version.js';

export class ClusterEvents {
  readonly #options: MemberOptions;
  readonly #members: MembershipStore;
  readonly #peerSync: PeerSync;
  readonly #permanentStop: PermanentStop;
  readonly #storageVersion: StorageVersion;
  readonly #log: Logger;
  /** Called when the peer URLs of a member have changed. */
  onUrlsUpdated = () => {};
  #roleListener: (isLearner: boolean) => void = () => {};

  constructor(
    options: MemberOptions,
    deps: {
      readonly members: MembershipStore;
      readonly peerSync: PeerSync;
      readonly permanentStop: PermanentStop;
      readonly storageVersion: StorageVersion;
      readonly log: Logger;
    },
  ) {
    this.#options = options;
    this.#members = deps.members;
    this.#peerSync = deps.peerSync;
    this.#permanentStop = deps.permanentStop;
    this.#storageVersion = deps.storageVersion;
    this.#log = deps.log;
  }

  get isLearner(): boolean {
    return this.#members.member(this.#options.memberId)?.isLearner === true;
  }

  /** True for a member with `--replica` until it is promoted, even before the log lists it. */
  get isReadReplica(): boolean {
    return this.#options.readReplica && this.#members.member(this.#options.memberId)?.isLearner !== false;
  }

  /** Calls `listener` now, and whenever this member's role changes. */
  onRoleChange(listener: (isLearner: boolean) => void): void {
    this.#roleListener = listener;
    listener(this.isLearner);
  }

  /** Called when the store has been loaded from this member's records or from a snapshot. */
  onLoaded(): void {
    const { version, downgrade } = this.#members;
    if (downgrade.enabled) {
      const versions = { 'target-cluster-version': downgrade.targetVersion, 'current-server-version': apiVersion };
      this.#log.info('cluster is downgrading to target version', versions);
    }
    if (version !== undefined) this.#rejectOlderServer(version);
    for (const member of this.#members.list()) {
      this.#logMember('recovered/added member from store', 'recovered-remote-peer', member);
    }
    if (version !== undefined) {
      this.#log.info('set cluster version from store', { 'cluster-version': shortVersion(version) });
    }
    if (this.#members.isRemoved(this.#options.memberId)) this.#permanentStop.onRemovalApplied();
    this.#peerSync.sync();
    this.#storageVersion.sync();
    this.#roleChanged();
  }

  /** Called when the member has caught up with a leader, and begins to serve. */
  onCaughtUp(): void {
    this.#peerSync.onCaughtUp();
  }

  #roleChanged(): void {
    if (this.#options.readReplica && !this.isReadReplica)
      this.#log.warn('--replica has no effect, because this member is a voter', this.#ids());
    this.#roleListener(this.isLearner);
  }

  /** Called after a membership change. `before` is the member's previous entry in the store. */
  onConfChange({ type, nodeId }: ConfChange, before: Member | undefined): void {
    this.#peerSync.sync();
    if (nodeId === this.#options.memberId) this.#roleChanged();
    if (type === confChangeType.updateNode) this.onUrlsUpdated();
    const now = this.#members.member(nodeId);
    if (type === confChangeType.removeNode) {
      this.#logMember('removed member', 'removed-remote-peer', before);
      if (nodeId === this.#options.memberId) this.#permanentStop.onRemovalApplied();
    } else if (before === undefined) this.#logMember('added member', 'added-peer', now);
    else if (type === confChangeType.updateNode) this.#logMember('updated member', 'updated-remote-peer', now);
    else this.#log.info('promote member', { ...this.#ids(), 'promoted-member-id': idToHex(nodeId) });
  }

  onConfChangeRejected(error: string): void {
    this.#log.error('Validation on configuration change failed', { shouldApplyV3: true, error });
  }

  onVersionSet(before: string | undefined): void {
    const { version } = this.#members;
    if (version === undefined) return;
    const fields = { 'cluster-version': shortVersion(version) };
    if (before === undefined) this.#log.info('set initial cluster version', { ...this.#ids(), ...fields });
    else {
      const change = { from: shortVersion(before), to: shortVersion(version) };
      this.#log.info('updated cluster version', { ...this.#ids(), ...change });
    }
    this.#rejectOlderServer(version);
    this.#log.info('enabled capabilities for version', fields);
    this.#storageVersion.sync();
  }

  /** Throws if this server is older than the cluster version, because it could misinterpret newer entries. */
  #rejectOlderServer(version: string): void {
    const [own, cluster] = [parseVersion(apiVersion), parseVersion(version)];
    check(own !== undefined && cluster !== undefined, 'cluster versions are checked before they are proposed');
    if (compareVersions(minorOf(own as Version), cluster as Version) >= 0) return;
    const msg = 'invalid downgrade; server version is lower than determined cluster version';
    this.#log.error(msg, {
      'current-server-version': shortVersion(apiVersion),
      'determined-cluster-version': shortVersion(version),
    });
    throw new Error(msg);
  }

  #logMember(msg: string, prefix: string, member: Member | undefined): void {
    if (member === undefined) return;
    const peerUrls = prefix === 'added-peer' ? 'added-peer-peer-urls' : `${prefix}-urls`;
    this.#log.info(msg, {
      ...this.#ids(),
      [`${prefix}-id`]: idToHex(member.id),
      [peerUrls]: member.peerUrls,
      [`${prefix}-is-learner`]: member.isLearner,
    });
  }

  #ids() {
    const { clusterId, memberId } = this.#options;
    return { 'cluster-id': idToHex(clusterId), 'local-member-id': idToHex(memberId) };
  }
}
