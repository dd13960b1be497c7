/** Gathers the evidence that `planRepair` requests. Nothing here changes a file. */

import { equalBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { fetchPeerHashes } from '../../member/peers/peer-hashes.js';
import type { HistoryMark } from '../damage/history.js';
import type { HistorySurvey } from '../history/history-survey.js';
import type { ExaminedValues } from './examination.js';
import type { Agreement } from './plan.js';
import type { RepairPeers } from './repair-peers.js';
import { compareRevisions, type FetchRevisions, type Row, successorOf } from './revisions.js';

/** Asks peers for their hashes at one revision. Returns only the hashes that are comparable. */
export function gatherHashes(
  repairPeers: RepairPeers,
  survey: HistorySurvey,
  { ids, mark }: { readonly ids: readonly MemberId[]; readonly mark: HistoryMark },
  done: (hashes: ReadonlyMap<MemberId, number>) => void,
): void {
  const { identity, members, connection, hashTimeoutMs: timeoutMs } = repairPeers;
  const targets = { list: () => members.filter(({ id }) => ids.includes(id)) };
  const deps = { ...identity, members: targets, peers: connection, log: silentLogger, requestTimeoutMs: timeoutMs };
  const known = ids.flatMap((id) => {
    const state = survey.get(id)?.state;
    return state?.kind === 'intact' && state.revision > 0 ? [{ id, ...state }] : [];
  });
  // A peer that has applied at least as many entries as another, but has a lower revision, has missed a write. The
  // hashes are compared at the lowest revision, where the two may still agree. So such a peer's hash is made negative
  // below, which keeps it from matching those of the others.
  const diverged = known.filter((one) =>
    known.some((other) => one.applied >= other.applied && one.revision < other.revision),
  );
  // For a peer that does not compare histories, only its revision shows that it is behind this member.
  const isBehind = ({ id, current }: { readonly id: MemberId; readonly current: number }) =>
    survey.get(id)?.history === undefined && current < mark.revision;
  const fetchAt = (revision: number, next: (hashes: readonly PeerHashAt[]) => void) =>
    fetchPeerHashes(deps, revision, (results) => {
      const found = results.flatMap((result) => (result.kind === 'hash' ? [{ id: result.id, ...result.hash }] : []));
      const compacted = Math.max(...found.map(({ compactRevision }) => compactRevision));
      next(found.filter((each) => each.compactRevision === compacted && !isBehind(each)));
    });
  const finish = (hashes: readonly PeerHashAt[]) =>
    done(new Map(hashes.map(({ id, hash }) => [id, diverged.some((each) => each.id === id) ? -1 - hash : hash])));
  const isLearner = (id: MemberId) => members.some((each) => each.id === id && each.isLearner);
  fetchAt(0, (newest) => {
    const ofVoters = newest.filter(({ id }) => !isLearner(id));
    const [lowest, target] = [lowestOf(newest), lowestOf(ofVoters.length > 0 ? ofVoters : newest)];
    if (new Set(newest.map(({ revision }) => revision)).size <= 1) return finish(newest);
    if (lowest === target) return fetchAt(target, finish);
    // A learner lags behind the voters. If we hashed only at its revision, a wrong value that a voter stored later
    // would pass the comparison, and could be copied. So hash at the voters' revision too.
    fetchAt(lowest, (early) => fetchAt(target, (late) => finish(addLaggingLearners(early, late, isLearner))));
  });
}

type PeerHashAt = { readonly id: MemberId; readonly revision: number; readonly hash: number };

const lowestOf = (hashes: readonly PeerHashAt[]): number =>
  Math.max(1, Math.min(...hashes.map(({ revision }) => revision)));

/**
 * Gives each lagging learner a hash for the comparison at the voters' revision. `early` has the hashes at the learner's
 * revision, and `late` those at the voters'. A learner takes the late hash of the peers that it matched early. If those
 * peers have diverged since, it gets none, because it cannot say which of them is right.
 */
export function addLaggingLearners(
  early: readonly PeerHashAt[],
  late: readonly PeerHashAt[],
  isLearner: (id: MemberId) => boolean,
): PeerHashAt[] {
  const lateOf = ({ id }: PeerHashAt) => late.find((each) => each.id === id);
  const lagging = early.filter((each) => isLearner(each.id) && lateOf(each) === undefined);
  const inherited = (learner: PeerHashAt): PeerHashAt[] => {
    const alike = new Set(early.flatMap((each) => (each.hash === learner.hash ? (lateOf(each)?.hash ?? []) : [])));
    const [hash = learner.hash] = alike;
    return alike.size > 1 ? [] : [{ ...learner, hash }];
  };
  return [...late, ...lagging.flatMap(inherited)];
}

/** Compares every row that the member can read with a running peer's. */
export function gatherAgreement(
  fetch: FetchRevisions,
  id: MemberId,
  values: Pick<ExaminedValues, 'pages' | 'compacted'>,
  done: (agreement: Agreement) => void,
): void {
  const pages = values.pages();
  let differs = false;
  let newest: Agreement = 'disjoint';
  const compare = (rest: readonly Row[]): void => {
    const rows: readonly Row[] = rest.length > 0 ? rest : (pages.next().value ?? []);
    const [from, last] = [rows[0], rows.at(-1)];
    const hasComparedAll = from === undefined || last === undefined;
    if (hasComparedAll) return done(differs && newest !== 'forked' ? 'differs' : newest);
    fetch(id, { from, to: successorOf(last) }, (reply) => {
      const end = reply?.isComplete === true ? last : reply?.rows.at(-1);
      const coversAnyRow = end !== undefined && compareRevisions(end, from) >= 0;
      // A peer reports revision 0 if its server does not run.
      if (!reply?.revision || !coversAnyRow) return done(differs ? 'differs' : 'unresponsive');
      const theirs = new Map(reply.rows.map((row) => [`${row.main}.${row.sub}`, row]));
      const covered = rows.filter((row) => compareRevisions(row, end) <= 0);
      for (const { main, sub, isTombstone, value } of covered) {
        const other = theirs.get(`${main}.${sub}`);
        // A missing row is no difference if the peer has compacted further than this member, or has yet to write it.
        const mayBeCompacted = main <= reply.compacted && reply.compacted > values.compacted;
        const mayBeMissing = mayBeCompacted || main > reply.revision;
        if (other === undefined && mayBeMissing) continue;
        const isEqual = other?.isTombstone === isTombstone && equalBytes(other.value, value);
        differs ||= !isEqual;
        if (other !== undefined) newest = isEqual ? 'agrees' : 'forked';
      }
      compare(rows.slice(covered.length));
    });
  };
  compare([]);
}
