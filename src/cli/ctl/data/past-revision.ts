/** The flags `--rev` and `--time`, with which a command names an earlier state. */
import { quote } from '../../../base/text/go-text.js';
import type { CommandFlag } from '../../command-tree.js';
import { text } from '../../flags.js';
import { badArguments } from '../failure.js';
import { revisionOfTime } from '../kv/write-history.js';
import type { Session } from '../session.js';

export const pastFlags = (verb: string): readonly CommandFlag[] => [
  text('time', `${verb} this time, such as 2026-03-01T14:30:00Z or "10m ago"`),
  text('rev', `${verb} this revision`),
];

/** Returns undefined if neither flag is given. A revision of 0 is rejected, because it would mean the latest. */
export async function pastRevision(session: Session): Promise<number | undefined> {
  if (session.isGiven('time') && session.isGiven('rev')) throw badArguments('pass either --time or --rev');
  if (session.isGiven('time')) return revisionOfTime(session, '--time', session.text('time'));
  if (!session.isGiven('rev')) return undefined;
  const word = session.text('rev');
  if (!/^[1-9]\d{0,14}$/.test(word)) throw badArguments(`--rev: ${quote(word)} is not a revision`);
  return Number(word);
}
