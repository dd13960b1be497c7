/** Surveys: members fetch each other's state from `/quorate/repair` on the peer port. */

import { type ClusterId, idToHex, type MemberId, noMember } from '../../base/ids.js';
import { fieldOf, type JsonOut, jsonText } from '../../base/text/json.js';
import { type Member, memberJson, membersOfJson } from '../../cluster/member.js';
import { isHealthy } from '../../diagnosis/membership.js';
import { parseRepair } from '../../diagnosis/repair.js';
import type { WalMetadata } from '../../formats/wal/records.js';
import { type HistoryMark, type HistoryMatch, historyMatches } from '../../repair/damage/history.js';
import type { StoredIdentity } from '../../repair/damage/identity-file.js';
import { countField, type RepairStatus, repairOf } from '../../repair/damage/status.js';
import { fanOut, getRequest, jsonOf, type Peers } from '../ports/peers.js';
import { isFull, type SpaceStatus } from '../resources/pressure.js';

export const repairPath = '/quorate/repair';
/** A request header with a `HistoryMark` in JSON. The report then says whether the member has that history. */
export const historyHeader = 'x-quorate-history';

/** The state that a member reports about itself. */
export interface RepairReport extends WalMetadata {
  readonly enabled: boolean;
  /** Both are 0 while raft does not run. */
  readonly applied: number;
  readonly revision: number;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly members: readonly Member[];
  readonly repair: RepairStatus | undefined;
  /** See `StoredIdentity`. */
  readonly isCopy: boolean;
  /** The member is serving, but has detected damage in its value files. */
  readonly hasLatentDamage: boolean;
  /** Whether a CORRUPT alarm is active. */
  readonly isCorrupt: boolean;
  /** The member has lost its v2 store, which hash checks cannot detect. */
  readonly lacksV2?: boolean;
  /** Its disk is full or has stalled, so that it cannot store entries. */
  readonly isStalled?: boolean;
  /** Its memory or its disk is full. */
  readonly isFull?: boolean;
  /** An operator has drained it, so it should not lead. */
  readonly isDrained?: boolean;
  /** The member is still catching up after startup, or installing a snapshot. The data may yet overflow its disk. */
  readonly isStarting?: boolean;
  /** On a leader, the followers that need a snapshot. */
  readonly needingSnapshot?: readonly MemberId[];
  /** The members that it is connected to. */
  readonly connected?: readonly MemberId[];
  /** Its `--max-learners`. */
  readonly learnersMax?: number;
  readonly history?: HistoryMatch;
  readonly mayBeIntact?: boolean;
}

export function stoppedReport(identity: StoredIdentity | undefined): RepairReport {
  const { memberId = noMember, clusterId = 0n as ClusterId, isCopy = false } = identity ?? {};
  const raft = { applied: 0, revision: 0, hasLeader: false, isLeader: false, members: [], isCorrupt: false };
  return { memberId, clusterId, enabled: true, ...raft, isCopy, hasLatentDamage: false, repair: undefined };
}

export function reportJson(report: RepairReport): JsonOut {
  const { memberId, clusterId, members, repair, needingSnapshot = [], connected = [] } = report;
  const ids = {
    memberId: idToHex(memberId),
    clusterId: idToHex(clusterId),
    needingSnapshot: needingSnapshot.map(idToHex),
    connected: connected.map(idToHex),
  };
  return { ...report, ...ids, members: members.map(memberJson), repair: repair ?? null, offersRevisions: true };
}

/** What a peer can do for a damaged member. */
export type PeerState =
  | { readonly kind: 'unresponsive' }
  /** It votes, and sends its database on request. `revision` is 0 if it does not report this. */
  | { readonly kind: 'intact'; readonly applied: number; readonly revision: number; readonly isLeader: boolean }
  /** It votes, but only sends its data as a leader: it is etcd. */
  | { readonly kind: 'etcd' }
  /** It does not vote: its server does not run, or it abstains. */
  | { readonly kind: 'repairing'; readonly hasLog: boolean };

export interface SurveyResult {
  readonly state: PeerState;
  /** The members as the peer knows them. Undefined if it may be far behind. */
  readonly members?: readonly Member[] | undefined;
  readonly history?: HistoryMatch | undefined;
  /** The peer has halted only because of read errors, so its data may be intact. */
  readonly mayBeIntact?: boolean;
  /** The peer votes and stores entries, so it counts toward a quorum. */
  readonly isHealthy?: boolean;
  readonly isStarting?: boolean;
  readonly isFull?: boolean;
  readonly isDrained?: boolean;
  /** On a leader, the hex IDs of the followers that need a snapshot. */
  readonly needingSnapshot?: readonly unknown[];
  /** The hex IDs of the members that it is connected to. Undefined if it does not report them. */
  readonly connected?: readonly unknown[] | undefined;
  /** Undefined if it does not report this. */
  readonly hasLeader?: boolean;
  readonly isCopy?: boolean;
  readonly hasLatentDamage?: boolean;
  readonly isCorrupt?: boolean;
  readonly lacksV2?: boolean;
  /** The peer serves `revisionsPath`. */
  readonly offersRevisions?: boolean;
}

export type Survey = ReadonlyMap<MemberId, SurveyResult>;

/** Whether a member votes, stores entries, has caught up since its start, and needs no snapshot from `leader`. */
export function canCommit(survey: Survey, id: MemberId, leader: MemberId): boolean {
  const { isHealthy = false, isStarting = false } = survey.get(id) ?? {};
  return isHealthy && !isStarting && survey.get(leader)?.needingSnapshot?.includes(idToHex(id)) !== true;
}

const unresponsive: SurveyResult = { state: { kind: 'unresponsive' } };

export function withPressure(result: SurveyResult = unresponsive, status: SpaceStatus = 'ok'): SurveyResult {
  if (!isFull({ status })) return result;
  return { ...result, isFull: true, ...(status === 'waiting' && { isHealthy: false }) };
}

export interface SurveyDeps {
  readonly peers: Pick<Peers, 'request'>;
  readonly own: WalMetadata;
  readonly timeoutMs: number;
  readonly mark?: HistoryMark;
}

export function surveyPeers(deps: SurveyDeps, members: readonly Member[], done: (survey: Survey) => void): void {
  const others = members.map(({ id }) => id).filter((id) => id !== deps.own.memberId);
  fanOut<MemberId, SurveyResult>(others, (id, onResult) => surveyPeer(deps, id, onResult), done);
}

export function surveyPeer(deps: SurveyDeps, id: MemberId, done: (found: SurveyResult) => void): void {
  const { peers, own, timeoutMs, mark } = deps;
  const headers = mark === undefined ? {} : { [historyHeader]: jsonText(mark) };
  peers.request(id, { ...getRequest(repairPath, timeoutMs), headers }, (response) => {
    if (response?.status !== 404)
      return done(parseReport(jsonOf(response), { clusterId: own.clusterId, memberId: id }));
    peers.request(id, getRequest('/members', timeoutMs), (listed) => {
      const members = membersOfJson(jsonOf(listed));
      // Another cluster may have taken over the address.
      const isOurs = [id, own.memberId].every((expected) => members?.some((member) => member.id === expected));
      done(isOurs ? { state: { kind: 'etcd' }, members, isHealthy: true } : unresponsive);
    });
  });
}

export function parseReport(json: unknown, { memberId, clusterId }: WalMetadata): SurveyResult {
  if (fieldOf(json, 'memberId') !== idToHex(memberId) || fieldOf(json, 'clusterId') !== idToHex(clusterId))
    return unresponsive;
  const flag = (name: string) => fieldOf(json, name) === true;
  const { phase = 'done', votes = true } = repairOf(json) ?? {};
  const position = { applied: countField(json, 'applied'), revision: countField(json, 'revision') };
  const needingSnapshot = fieldOf(json, 'needingSnapshot');
  const connected = fieldOf(json, 'connected');
  const isIntact = votes && (phase === 'done' || phase === 'catching-up');
  return {
    state: isIntact
      ? { kind: 'intact', ...position, isLeader: flag('isLeader') }
      : { kind: 'repairing', hasLog: votes },
    members: phase === 'done' ? membersOfJson(fieldOf(json, 'members')) : undefined,
    history: historyMatches.find((each) => each === fieldOf(json, 'history')),
    isHealthy: isHealthy({ responds: true, repair: parseRepair(json) }) && !flag('isStalled'),
    isStarting: flag('isStarting'),
    isFull: flag('isFull'),
    isDrained: flag('isDrained'),
    needingSnapshot: Array.isArray(needingSnapshot) ? needingSnapshot : [],
    connected: Array.isArray(connected) ? connected : undefined,
    hasLeader: flag('hasLeader'),
    mayBeIntact: flag('mayBeIntact'),
    isCopy: flag('isCopy'),
    hasLatentDamage: flag('hasLatentDamage'),
    lacksV2: flag('lacksV2'),
    isCorrupt: flag('isCorrupt'),
    offersRevisions: flag('offersRevisions'),
  };
}
