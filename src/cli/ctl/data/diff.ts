/** `quoratectl diff`: what has changed between two revisions or times. */

import { equalBytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { paced } from '../../../client/paced-caller.js';
import type { KeyValue, RangeRequest } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { text } from '../../flags.js';
import { joinByKey } from '../../join-by-key.js';
import { colored } from '../color.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { revisionOf } from '../ids.js';
import { keyRange } from '../kv/key-range.js';
import { revisionOfTime } from '../kv/write-history.js';
import { inSession, type Session } from '../session.js';
import { briefValue, fieldLines, showSecretsFlag } from './kubernetes.js';

export const diffCommand: Command = {
  use: 'diff <revision or time> [revision or time]',
  short: 'Prints the keys that changed since a revision or a time, or between two',
  long: `Prints the keys that changed since a revision or a time, or between two: '-' marks old values, '+' new ones.
A number is a revision. Anything else is a time, such as 2026-03-01T14:30:00Z, "10m ago" or @1772375400.

Like diff, it exits with 1 if there are changes.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    text('prefix', 'compare only keys with this prefix'),
    text('time', 'compare since this time, instead of giving it as the first argument'),
    showSecretsFlag,
  ],
  run: inSession(async (session) => {
    const given = session.args.length + Number(session.isGiven('time'));
    if (given < 1 || given > 2) throw badArguments('diff requires one or two revisions or times');
    const revisions = session.isGiven('time') ? [await revisionOfTime(session, '--time', session.text('time'))] : [];
    for (const word of session.args)
      revisions.push(
        /^[+-]?\d+$/.test(word) ? revisionOf(word) : await revisionOfTime(session, 'the argument as a time', word),
      );
    const [from = 0, to = 0] = revisions;
    const range = keyRange([session.text('prefix')], true, false);
    const before = pairsAt(session, { ...range, revision: from });
    const after = pairsAt(session, { ...range, revision: to });
    let changes = 0;
    for await (const [old, newer] of joinByKey(before, after)) {
      if (old && newer && equalBytes(old.value, newer.value)) continue;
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
