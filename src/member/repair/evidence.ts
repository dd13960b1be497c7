/** Gathers what `planRepair` asks for. Nothing here changes a file. */

import { equalBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { HistoryMark } from '../damage/history.js';
import { askPeerHashes } from '../peers/peer-hashes.js';
import type { Contacts } from './contacts.js';
import type { ExaminedValues } from './examination.js';
import type { Agreement } from './plan.js';
import { type AskRevisions, compareRevisions, type Row, successorOf } from './revisions.js';
import type { Survey } from './survey.js';

/** Asks peers for their hashes at one revision. The result has those that cover the same history. */
export function gatherHashes(
  contacts: Contacts,
  survey: Survey,
  { ids, mark }: { readonly ids: readonly MemberId[]; readonly mark: HistoryMark },
  done: (hashes: ReadonlyMap<MemberId, number>) => void,
): void {
  const { own, members, connection, hashTimeoutMs: timeoutMs } = contacts;
  const asked = { list: () => members.filter(({ id }) => ids.includes(id)) };
  const parts = { ...own, members: asked, peers: connection, log: silentLogger, requestTimeoutMs: timeoutMs };
  const known = ids.flatMap((id) => {
    const state = survey.get(id)?.state;
    return state?.kind === 'intact' && state.revision > 0 ? [{ id, ...state }] : [];
  });
  // A hash at the lowest revision would not show that a member has made fewer revisions from the same entries.
  const short = known.filter((one) =>
    known.some((other) => one.applied >= other.applied && one.revision < other.revision),
  );
  // Only this shows that a member which does not compare histories has less than this one.
  const isBehind = ({ id, current }: { readonly id: MemberId; readonly current: number }) =>
    survey.get(id)?.history === undefined && current < mark.revision;
  const askAt = (revision: number, then: (hashed: readonly Hashed[]) => void) =>
    askPeerHashes(parts, revision, (answers) => {
      const found = answers.flatMap((answer) => (answer.kind === 'hash' ? [{ id: answer.id, ...answer.hash }] : []));
      const compacted = Math.max(...found.map(({ compactRevision }) => compactRevision));
      then(found.filter((each) => each.compactRevision === compacted && !isBehind(each)));
    });
  const finish = (hashed: readonly Hashed[]) =>
    done(new Map(hashed.map(({ id, hash }) => [id, short.some((each) => each.id === id) ? -1 - hash : hash])));
  const isLearner = (id: MemberId) => members.some((each) => each.id === id && each.isLearner);
  askAt(0, (newest) => {
    const ofVoters = newest.filter(({ id }) => !isLearner(id));
    const [ofAll, wanted] = [lowestOf(newest), lowestOf(ofVoters.length > 0 ? ofVoters : newest)];
    if (new Set(newest.map(({ revision }) => revision)).size <= 1) return finish(newest);
    if (ofAll === wanted) return askAt(wanted, finish);
    // A learner may lag for long, and its revision alone would hide what has gone wrong among the voters since.
    askAt(ofAll, (early) => askAt(wanted, (late) => finish(withLagging(early, late, isLearner))));
  });
}

type Hashed = { readonly id: MemberId; readonly revision: number; readonly hash: number };

const lowestOf = (hashed: readonly Hashed[]): number =>
  Math.max(1, Math.min(...hashed.map(({ revision }) => revision)));

/** Adds the learners that have only an early hash. Each gets the late hash of the peers that it agreed with, or none if those differ. */
export function withLagging(
  early: readonly Hashed[],
  late: readonly Hashed[],
  isLearner: (id: MemberId) => boolean,
): Hashed[] {
  const lateOf = ({ id }: Hashed) => late.find((each) => each.id === id);
  const lagging = early.filter((each) => isLearner(each.id) && lateOf(each) === undefined);
  const inherited = (learner: Hashed): Hashed[] => {
    const alike = new Set(early.flatMap((each) => (each.hash === learner.hash ? (lateOf(each)?.hash ?? []) : [])));
    const [hash = learner.hash] = alike;
    return alike.size > 1 ? [] : [{ ...learner, hash }];
  };
  return [...late, ...lagging.flatMap(inherited)];
}

/** Compares every row that the member can read with a running peer's. */
export function gatherAgreement(
  ask: AskRevisions,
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
    if (from === undefined || last === undefined) return done(differs && newest !== 'forked' ? 'differs' : newest);
    ask(id, { from, to: successorOf(last) }, (answer) => {
      const end = answer?.isComplete === true ? last : answer?.rows.at(-1);
      if (!answer?.revision || end === undefined || compareRevisions(end, from) < 0)
        return done(differs ? 'differs' : 'unanswered');
      const theirs = new Map(answer.rows.map((row) => [`${row.main}.${row.sub}`, row]));
      const covered = rows.filter((row) => compareRevisions(row, end) <= 0);
      for (const { main, sub, isTombstone, value } of covered) {
        const other = theirs.get(`${main}.${sub}`);
        const mayBeDropped = main <= answer.compacted && answer.compacted > values.compacted;
        if (other === undefined && (mayBeDropped || main > answer.revision)) continue;
        const isEqual = other?.isTombstone === isTombstone && equalBytes(other.value, value);
        differs ||= !isEqual;
        if (other !== undefined) newest = isEqual ? 'agrees' : 'forked';
      }
      compare(rows.slice(covered.length));
    });
  };
  compare([]);
}
