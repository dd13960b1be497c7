/** Tracks a halted member's peers. Adopts the member list that they report, because the local one may be stale. */
import type { MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { World } from '../../member/ports/world.js';
import type { HistoryMark } from '../damage/history.js';
import type { StoredIdentity } from '../damage/identity-file.js';
import { type HistoryResult, type HistorySurvey, surveyHistories } from '../history/history-survey.js';

export type PeerConnection = Pick<World['peers'], 'add' | 'update' | 'request'> & Pick<World, 'send'>;

export class RepairPeers {
  members: readonly Member[] = [];
  /** Grows whenever a hash request is slow, because hashing 8 GiB on a slow disk takes minutes. */
  hashTimeoutMs = 30_000;
  readonly #knownUrls = new Map<MemberId, string>();

  constructor(
    readonly connection: PeerConnection,
    readonly identity: StoredIdentity,
    private readonly electionMs: number,
  ) {
    this.#setMembers(identity.members);
  }

  /** Asks the peers for their state, and whether their history includes `localEnd`, where this member's ends. */
  survey(localEnd: HistoryMark, done: (survey: HistorySurvey) => void): void {
    const { connection, identity, electionMs } = this;
    surveyHistories(
      { peers: connection, own: identity, timeoutMs: Math.max(electionMs, 1000), mark: localEnd },
      this.members,
      (survey) => {
        const { state, members = this.members } = newestResult(survey, identity.memberId, localEnd) ?? {};
        // etcd does not say how old its member list is, so the list may predate a learner. Keep such learners: one of
        // them may be the only peer that can send this member a database.
        const isUnlistedLearner = ({ id, isLearner }: Member) => isLearner && !members.some((each) => each.id === id);
        const kept = state?.kind === 'etcd' ? this.members.filter(isUnlistedLearner) : [];
        this.#setMembers([...members, ...kept]);
        done(survey);
      },
    );
  }

  #setMembers(members: readonly Member[]): void {
    const peers = this.connection;
    this.members = members;
    for (const { id, peerUrls } of members) {
      const knownUrls = this.#knownUrls.get(id);
      if (id === this.identity.memberId || knownUrls === peerUrls.join()) continue;
      this.#knownUrls.set(id, peerUrls.join());
      if (knownUrls === undefined) peers.add(id, peerUrls);
      else peers.update(id, peerUrls);
    }
  }
}

/**
 * The result whose member list to adopt: that of the peer that has applied most, and no less than this member. A peer
 * that is not `intact` counts as level with this member. A list must name this member, and another one to repair from.
 */
function newestResult(survey: HistorySurvey, own: MemberId, { index }: HistoryMark): HistoryResult | undefined {
  const appliedOf = ({ state }: HistoryResult) => (state.kind === 'intact' ? state.applied : index);
  return [...survey.values()]
    .filter((result) => appliedOf(result) >= index)
    .sort((a, b) => appliedOf(b) - appliedOf(a))
    .find(({ members = [] }) => members.length > 1 && members.some(({ id }) => id === own));
}
