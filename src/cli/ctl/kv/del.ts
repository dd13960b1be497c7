/** `quoratectl del` */
import { setTimeout } from 'node:timers/promises';
import type { Init } from '../../../base/message-table.js';
import { quote } from '../../../base/text/go-text.js';
import type { Span } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import {
  type DeleteRangeRequest,
  DeleteRangeResponse,
  type KeyValue,
  kvService,
  type RangeResponse,
} from '../../../gen/api.js';
import type { Command, CommandFlag, FlagValues, Output } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { badArguments } from '../failure.js';
import { field, headerFields, pairFields } from '../fields.js';
import { groups } from '../groups.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { keyRange } from './key-range.js';
import { hexText, type PairStyle, pairText } from './pair-text.js';

/** How long the user has to cancel a range deletion that may be unintended. */
const cancelDelayMs = 2000;

const delFlags: readonly CommandFlag[] = [
  bool('prefix', 'delete keys with matching prefix'),
  bool('prev-kv', 'return deleted key-value pairs'),
  bool('from-key', 'delete keys that are greater than or equal to the given key using byte compare'),
  bool('dry-run', 'print the number and the names of the keys that would be deleted, and delete nothing'),
  bool('range', 'delete range of keys'),
];

export const delCommand: Command = {
  use: 'del [options] <key> [range_end]',
  short: 'Removes the specified key or range of keys [key, range_end)',
  group: groups.keyValue,
  flags: delFlags,
  run: inSession(async (session) => {
    if (session.isOn('dry-run')) return dryRun(session);
    const request = await deleteRequest(session.args, session.flags, session.output);
    const response = await session.call(kvService.deleteRange, request);
    session.show(formatDelete(response, session));
  }),
};

/** Prints what `del` would delete. It fails if the user may not delete that. */
async function dryRun(session: Session): Promise<void> {
  const range = rangeOf(session.args, session.flags);
  // Without comparisons, the failure branch never runs, but the server still validates and authorizes it.
  const { header } = await session.call(kvService.txn, { failure: [{ requestDeleteRange: range }] });
  const keysOnly = !session.isOn('prev-kv');
  const pages = pagesOf(session.bulkCaller(), { ...range, keysOnly }, {});
  if (session.format === 'simple') await printPages(session, pages, keysOnly);
  else {
    const prevKvs: KeyValue[] = [];
    for await (const { kvs } of pages) prevKvs.push(...kvs);
    session.show(formatDelete({ ...(header && { header }), deleted: prevKvs.length, prevKvs }, session));
  }
  session.output.err('Dry run: nothing was deleted.\n');
}

/** Prints the count and then each page as it arrives, so that a range of any size takes bounded memory. */
async function printPages(session: Session, pages: AsyncIterable<RangeResponse>, keysOnly: boolean): Promise<void> {
  const nameText = ({ key }: KeyValue) => [session.isHex ? hexText(key) : key, '\n'];
  let isFirst = true;
  for await (const { kvs, count } of pages) {
    if (isFirst) session.print(`${count}\n`);
    isFirst = false;
    session.print(kvs.map((pair) => (keysOnly ? nameText(pair) : pairText(pair, session))));
    await session.output.drained?.();
  }
}

function rangeOf(args: readonly string[], flags: FlagValues): Span {
  if (args.length === 0 || args.length > 2)
    throw badArguments('del command needs one argument as key and an optional argument as range_end');
  return keyRange(args, flags.get('prefix') === 'true', flags.get('from-key') === 'true');
}

/** Builds the request for `del`, either as a command or inside `txn`. */
export async function deleteRequest(
  args: readonly string[],
  flags: FlagValues,
  output: Output,
): Promise<Init<DeleteRangeRequest>> {
  const isOn = (name: string) => flags.get(name) === 'true';
  const range = rangeOf(args, flags);
  const [key = '', end] = args;
  // Users easily mistake the range end for a second key to delete.
  if (end !== undefined && !isOn('range')) {
    output.err(
      `Warning: Keys between ${quote(key)} and ${quote(end)} will be deleted. Please interrupt the command within ` +
        'next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.\n',
    );
    await setTimeout(cancelDelayMs);
  }
  return { ...range, prevKv: isOn('prev-kv') };
}

export function formatDelete(response: DeleteRangeResponse, style: PairStyle): Printable {
  const { header, deleted, prevKvs } = response;
  return {
    simple: () => [`${deleted}\n`, ...prevKvs.map((pair) => pairText(pair, style))],
    fields: () => [
      headerFields(header, style.isHex),
      field('Deleted', deleted),
      ...prevKvs.map((pair) => pairFields('Prev', pair, style.isHex)),
    ],
    ...messageFormats(DeleteRangeResponse, response),
  };
}
