/** Surveys: members fetch each other's state from `/quorate/repair` on the peer port. */

import { idToHex, type MemberId } from '../../base/ids.js';
import { countField, fieldOf } from '../../base/text/json.js';
import { type Member, membersOfJson } from '../../cluster/member.js';
import { isHealthy } from '../../diagnosis/membership.js';
import { parseRepair } from '../../diagnosis/repair.js';
import type { WalMetadata } from '../../formats/wal/records.js';
import { fanOut, getRequest, jsonOf, type Peers } from '../ports/peers.js';
import { isFull, type SpaceStatus } from '../resources/pressure.js';

export const repairPath = '/quorate/repair';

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
  readonly headers?: Readonly<Record<string, string>>;
}

export function surveyPeers(deps: SurveyDeps, members: readonly Member[], done: (survey: Survey) => void): void {
  const others = members.map(({ id }) => id).filter((id) => id !== deps.own.memberId);
  fanOut<MemberId, SurveyResult>(others, (id, onResult) => surveyPeer(deps, id, onResult), done);
}

/** `done` also receives the parsed JSON of the peer's report, if the expected member sent one. */
export function surveyPeer(
  deps: SurveyDeps,
  id: MemberId,
  done: (found: SurveyResult, report?: unknown) => void,
): void {
  const { peers, own, timeoutMs, headers = {} } = deps;
  peers.request(id, { ...getRequest(repairPath, timeoutMs), headers }, (response) => {
    if (response?.status !== 404) {
      const report = jsonOf(response);
      const found = parseReport(report, { clusterId: own.clusterId, memberId: id });
      return done(found, found === unresponsive ? undefined : report);
    }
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
  const repair = parseRepair(json);
  const phase = repair?.phase ?? 'done';
  const votes = fieldOf(fieldOf(json, 'repair'), 'votes') !== false;
  const position = { applied: countField(json, 'applied'), revision: countField(json, 'revision') };
  const needingSnapshot = fieldOf(json, 'needingSnapshot');
  const connected = fieldOf(json, 'connected');
  const isIntact = votes && (phase === 'done' || phase === 'catching-up');
  return {
    state: isIntact
      ? { kind: 'intact', ...position, isLeader: flag('isLeader') }
      : { kind: 'repairing', hasLog: votes },
    members: phase === 'done' ? membersOfJson(fieldOf(json, 'members')) : undefined,
    isHealthy: isHealthy({ responds: true, repair }) && !flag('isStalled'),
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
