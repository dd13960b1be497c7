/** Derives the voters, the quorum and the leader from a member list. */
import { signal } from '@preact/signals';
import { shortNames } from '../../src/base/text/short-names';
import { visibleText } from '../../src/base/text/visible-text';
import { isHealthy } from '../../src/diagnosis/membership';
import { quorumOf } from '../../src/diagnosis/state';
import { isReplica, quotaUsedBytesOf } from '../../src/diagnosis/vitals';
import type { Member, View } from '../../src/http/ui-api/views';

export { quorumOf };

type Named = Pick<Member, 'name' | 'id'>;

/** The member's name, or its ID if it has not started yet and so has no name. */
export const fullNameOf = ({ name, id }: Named): string => name || id;

/** The width of the narrowest column that shows a name, in Latin characters. */
const nameWidth = 14;
const shortened = signal<Readonly<Record<string, string>>>({});

/** The name to show: without what all members share, if it is long. */
export const nameOf = (member: Named): string => shortened.value[member.id] ?? visibleText(fullNameOf(member));

export function shortenNames(members: readonly Named[]): void {
  const named = members.filter(({ name }) => name !== '');
  const names = shortNames(
    named.map(({ name }) => visibleText(name)),
    nameWidth,
  );
  const byId = Object.fromEntries(named.map(({ id }, i) => [id, names[i] ?? id]));
  // Setting the signal redraws all that shows a name.
  if (JSON.stringify(byId) !== JSON.stringify(shortened.peek())) shortened.value = byId;
}

export const votersAmong = (members: readonly Member[]): readonly Member[] =>
  members.filter(({ isLearner }) => !isLearner);
export const respondingVoters = (members: readonly Member[]): readonly Member[] =>
  votersAmong(members).filter(({ state }) => state !== 'silent');

/** Counts the voters, and those that are up. As in `doctor`, a voter under repair is not, because it may not vote. */
export function quorumIn(members: readonly Member[]) {
  const voters = votersAmong(members);
  const up = voters.filter(({ state, view }) =>
    isHealthy({ responds: state !== 'silent', repair: view?.repair }),
  ).length;
  const needed = quorumOf(voters.length);
  return { up, all: voters.length, needed, spare: up - needed };
}

/** The role of a member that does not lead. */
export const followingRoleOf = ({ isLearner, view }: Member) =>
  isReplica(view) ? 'replica' : isLearner ? 'learner' : 'follower';
export const viewsOf = (members: readonly Member[]): readonly View[] =>
  members.flatMap(({ view }) => (view === null ? [] : [view]));
const quotaShareOf = (view: View): number => (view.quotaBytes ? quotaUsedBytesOf(view) / view.quotaBytes : 0);
/** The database that is closest to its quota, or the largest if none has one. */
export const fullestOf = (members: readonly Member[]): View | undefined =>
  viewsOf(members).toSorted((a, b) => quotaShareOf(b) - quotaShareOf(a) || b.sizeBytes - a.sizeBytes)[0];

export function leaderAmong(members: readonly Member[]): Member | undefined {
  // A partitioned member may still report an old leader, so trust the highest term.
  const views = viewsOf(members);
  const newest = views.toSorted((a, b) => b.term - a.term).find((view) => view.leader !== null);
  const isOver = views.some((view) => newest !== undefined && view.term > newest.term);
  const found = isOver ? undefined : members.find(({ id }) => id === newest?.leader);
  return found?.state === 'silent' && !members.some(({ view }) => view?.leader === found.id) ? undefined : found;
}
