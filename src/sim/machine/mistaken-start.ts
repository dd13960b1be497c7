/**
 * The start of a process after an operator's mistake. It runs the production checks that precede a server, with the
 * member lists of the simulated peers.
 */
import { silentLogger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { decideFirstStart, type PeerState, sharesUrl } from '../../cluster/first-start.js';
import type { RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { decideStoredStart, type PeerReport } from '../../cluster/stored-start.js';
import type { Storage } from '../../disk/storage.js';
import { checkPlacement } from '../../host/bootstrap/copied-directory.js';
import { storedMembersOf } from '../../host/bootstrap/start-checks.js';
import type { Machine } from './machine.js';

export type StartResult = 'starts' | 'waits' | 'rejected';

/** What a peer responds. `isCurrent`: it has also served a linearizable read. */
export type PeerResponse =
  | { readonly kind: 'running'; readonly cluster: RunningCluster; readonly isCurrent: boolean }
  | { readonly kind: 'empty' | 'restored' };

/** The responses that a process has received. A peer that did not respond is missing. */
export type PeerResponses = ReadonlyMap<Member, PeerResponse>;

export interface EmptyStartOptions {
  /** The flags list only this member, as under kubeadm. */
  readonly isAlone: boolean;
  readonly allowsAbsent: boolean;
  /** The members that have dialed this one. */
  readonly callers: readonly Member[];
}

export function startEmpty({ world }: Machine, responses: PeerResponses, options: EmptyStartOptions): StartResult {
  const { own, founders, clusterId } = world.placement;
  const { isAlone, allowsAbsent } = options;
  const states = new Map<Member, PeerState>();
  for (const [peer, response] of isAlone ? [] : responses) {
    if (response.kind === 'running') states.set(peer, response);
    else if (response.kind === 'empty') states.set(peer, { kind: 'empty', plannedId: clusterId });
    else states.set(peer, { kind: 'joining' });
  }
  const flags = { mayCreate: true, replacesLostMember: false, hasCustomToken: false, allowsAbsent };
  const callers = options.callers.map((member) => ({ ...member, clusterId }));
  const { kind } = decideFirstStart({ own, members: isAlone ? [own] : founders, ...flags }, states, callers);
  if (kind === 'wait') return 'waits';
  return kind === 'create' || kind === 'join' ? 'starts' : 'rejected';
}

/** Starts on a directory that was restored from the same backup as the cluster once was. */
export function startRestored({ world }: Machine, responses: PeerResponses): StartResult {
  const { own, founders, clusterId } = world.placement;
  const reports = new Map<Member, PeerReport>();
  for (const [peer, response] of responses)
    reports.set(peer, response.kind === 'running' ? response : { kind: response.kind, clusterId });
  const members = { stored: founders, configured: founders, advertisePeerUrls: own.peerUrls };
  const { kind } = decideStoredStart({ clusterId, memberId: own.id, ...members, isRestored: true }, reports);
  if (kind === 'wait') return 'waits';
  return kind === 'start' ? 'starts' : 'rejected';
}

/** Starts on a member's directory with the name and URLs of `configured`. */
export async function startAs(configured: Member, storage: Storage, responses: PeerResponses): Promise<StartResult> {
  const clusterSeenBy = async ({ id }: Member) => {
    const [, response] = [...responses].find(([peer]) => peer.id === id) ?? [];
    return response?.kind === 'running' ? response.cluster : undefined;
  };
  try {
    const flags = { name: configured.name, advertisePeerUrls: configured.peerUrls };
    const { kind } = await checkPlacement({ ...storage.identity, members: storedMembersOf(storage) }, flags, {
      log: silentLogger,
      clusterSeenBy,
      leadsHere: async (member) => sharesUrl(member, configured),
    });
    return kind === 'start' ? 'starts' : 'waits';
  } catch (cause) {
    if (cause instanceof Unservable) return 'rejected';
    throw cause;
  }
}
