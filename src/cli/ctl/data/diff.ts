/** `quoratectl diff`: what has changed between two revisions. */

import { compareBytes, equalBytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { paced } from '../../../client/paced-caller.js';
import type { KeyValue, RangeRequest } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { text } from '../../flags.js';
import { colored } from '../color.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { revisionOf } from '../ids.js';
import { keyRange } from '../kv/key-range.js';
import { inSession, type Session } from '../session.js';
import { briefValue, fieldLines, showSecretsFlag } from './kubernetes.js';

export const diffCommand: Command = {
  use: 'diff <revision> [revision]',
  short: 'Prints the keys that changed since a revision or between two revisions',
  long: `Prints the keys that changed since a revision or between two revisions: '-' marks old values, '+' new ones.

Like diff, it exits with 1 if there are changes.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [text('prefix', 'compare only keys with this prefix'), showSecretsFlag],
  run: inSession(async (session) => {
    const [from, to] = session.args;
    if (from === undefined || session.args.length > 2) throw badArguments('diff requires one or two revisions');
    const range = keyRange([session.text('prefix')], true, false);
    const before = pairsAt(session, { ...range, revision: revisionOf(from) });
    const after = pairsAt(session, { ...range, revision: to === undefined ? 0 : revisionOf(to) });
    let changes = 0;
    for await (const [old, newer] of changesOf(before, after)) {
      changes++;
      if (old !== undefined) session.print(colored('red', `- ${lineOf(old)}`));
      if (newer !== undefined) session.print(colored('green', `+ ${lineOf(newer)}`));
      session.print(fieldLines(old, newer, session.isOn('show-secrets')));
      await session.output.drained?.();
    }
    if (changes > 0) throw new Failure('', exitCode.error);
  }),
};

const lineOf = (pair: KeyValue): string => `${visibleText(pair.key)}  ${briefValue(pair)}\n`;

async function* pairsAt(session: Session, request: Init<RangeRequest>): Pairs {
  for await (const { kvs } of pagesOf(paced(await session.channel()), request, {})) yield* kvs;
  return undefined;
}

type Pairs = AsyncGenerator<KeyValue, undefined>;
type Change = readonly [before: KeyValue | undefined, after: KeyValue | undefined];

/** Yields the keys that differ. Both inputs are sorted by key, so they are merged as streams. */
async function* changesOf(before: Pairs, after: Pairs): AsyncGenerator<Change> {
  let old = (await before.next()).value;
  let newer = (await after.next()).value;
  while (old !== undefined || newer !== undefined) {
    const order = old === undefined ? 1 : newer === undefined ? -1 : compareBytes(old.key, newer.key);
    if (order !== 0) yield order < 0 ? [old, undefined] : [undefined, newer];
    else if (old && newer && !equalBytes(old.value, newer.value)) yield [old, newer];
    if (order <= 0) old = (await before.next()).value;
    if (order >= 0) newer = (await after.next()).value;
  }
}
