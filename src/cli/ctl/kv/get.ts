/** `quoratectl get` */

import type { Init } from '../../../base/message-table.js';
import { parseGlob } from '../../../client/kv/keys.js';
import { readRange } from '../../../client/kv/read-range.js';
import {
  type KeyValue,
  kvService,
  type RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  RangeResponse,
} from '../../../gen/api.js';
import type { Command, CommandFlag, FlagValues } from '../../command-tree.js';
import { bool, int, text } from '../../flags.js';
import { limitArguments } from '../argument-limit.js';
import { consistencyFlag, isSerializable } from '../consistency.js';
import { decodeFlags, pairStyleOf } from '../data/kubernetes.js';
import { treeText } from '../data/tree.js';
import { badArguments, badFeature } from '../failure.js';
import { field, headerFields, pairFields } from '../fields.js';
import { groups } from '../groups.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';
import { globFlag, globRange, hintAtGlob } from './glob.js';
import { keyRange } from './key-range.js';
import { type PairStyle, pairText } from './pair-text.js';
import { revisionOfTime } from './write-history.js';

const orders: Readonly<Record<string, RangeRequestSortOrder>> = {
  '': RangeRequestSortOrder.NONE,
  ASCEND: RangeRequestSortOrder.ASCEND,
  DESCEND: RangeRequestSortOrder.DESCEND,
};
const targets: Readonly<Record<string, RangeRequestSortTarget>> = {
  '': RangeRequestSortTarget.KEY,
  CREATE: RangeRequestSortTarget.CREATE,
  KEY: RangeRequestSortTarget.KEY,
  MODIFY: RangeRequestSortTarget.MOD,
  VALUE: RangeRequestSortTarget.VALUE,
  VERSION: RangeRequestSortTarget.VERSION,
};
const choices = (table: object) => Object.keys(table).filter((name) => name !== '');

const getFlags: readonly CommandFlag[] = [
  consistencyFlag,
  { ...text('order', 'Order of results; ASCEND or DESCEND (ASCEND by default)'), choices: choices(orders) },
  { ...text('sort-by', 'Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION'), choices: choices(targets) },
  int('limit', 'Maximum number of results'),
  bool('prefix', 'Get keys with matching prefix'),
  bool('from-key', 'Get keys that are greater than or equal to the given key using byte compare'),
  globFlag,
  int('rev', 'Specify the kv revision'),
  text('time', 'Read the keys as they were at this time, such as 2026-03-01T14:30:00Z or "10m ago"'),
  bool('keys-only', 'Get only the keys'),
  bool('count-only', 'Get only the count'),
  bool('print-value-only', 'Only write values when using the "simple" output format'),
  int('min-create-rev', 'Minimum create revision'),
  int('max-create-rev', 'Maximum create revision'),
  int('min-mod-rev', 'Minimum modification revision'),
  int('max-mod-rev', 'Maximum modification revision'),
  bool('stream', 'Use the RangeStream RPC'),
  bool('tree', 'Print keys as a tree, with a preview of each value'),
  ...decodeFlags,
];

export const getCommand: Command = {
  use: 'get [options] <key> [range_end]',
  short: 'Gets the key or a range of keys',
  group: groups.keyValue,
  flags: getFlags,
  run: inSession(async (session) => {
    const given = getRequest(session.args, session.flags);
    const style = pairStyleOf(session);
    const request = session.isGiven('time') ? { ...given, revision: await chosenRevision(session) } : given;
    const valueOnly = session.isOn('print-value-only');
    // The other formats begin with the header, which a stream sends last.
    const printsOnlyPairs = session.format === 'simple' && !session.isOn('tree') && !session.isOn('count-only');
    if (session.isOn('stream') && printsOnlyPairs) return printStream(session, request, { ...style, valueOnly });
    const response = await (session.isOn('stream') ? streamedRange(session, request) : readRange(session, request, {}));
    if (session.isOn('count-only') && session.format !== 'fields')
      throw badArguments('--count-only is only for `--write-out=fields`');
    if (valueOnly && session.format !== 'simple')
      throw badArguments('print-value-only is only for `--write-out=simple`');
    if (session.isOn('tree')) session.show({ simple: () => treeText(response.kvs, !session.isOn('keys-only')) });
    else session.show(formatRange({ ...response, filtered: false }, { ...style, valueOnly }));
    if (response.count === 0) hintAtGlob(session);
  }),
};

/** Returns the revision for `--time`, and prints it to standard error. */
export async function chosenRevision(session: Session): Promise<number> {
  if (session.isGiven('rev')) throw badArguments('`--time` and `--rev` cannot be set at the same time, choose one');
  return await revisionOfTime(session, '--time', session.text('time'));
}

/** Builds the request for `get`, either as a command or inside `txn`. */
export function getRequest(args: readonly string[], flags: FlagValues): Init<RangeRequest> {
  const isOn = (name: string) => flags.get(name) === 'true';
  const revision = (name: string) => Math.max(0, Number(flags.get(name)));
  if (args.length === 0)
    throw badArguments('get command needs one argument as key and an optional argument as range_end');
  const range = globRange(args, flags) ?? keyRange(args, isOn('prefix'), isOn('from-key'));
  limitArguments('get', args, 2);
  if (isOn('keys-only') && isOn('count-only'))
    throw badArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  const request = {
    ...range,
    serializable: isSerializable(flags.get('consistency')),
    limit: Number(flags.get('limit')),
    revision: revision('rev'),
    ...sorting(flags),
    keysOnly: isOn('keys-only'),
    countOnly: isOn('count-only'),
    minCreateRevision: revision('min-create-rev'),
    maxCreateRevision: revision('max-create-rev'),
    minModRevision: revision('min-mod-rev'),
    maxModRevision: revision('max-mod-rev'),
  };
  checkBounds('CreateRev', request.minCreateRevision, request.maxCreateRevision);
  checkBounds('ModRev', request.minModRevision, request.maxModRevision);
  return request;
}

function sorting(flags: FlagValues): Pick<RangeRequest, 'sortOrder' | 'sortTarget'> {
  const [order = '', target = ''] = [flags.get('order'), flags.get('sort-by')];
  const sortOrder = orders[order.toUpperCase()];
  const sortTarget = targets[target.toUpperCase()];
  if (sortOrder === undefined) throw badFeature(`bad sort order ${order}`);
  if (sortTarget === undefined) throw badFeature(`bad sort target ${target}`);
  // Ascending key order is the default. Requesting it explicitly makes servers read the full range before the limit.
  if (sortTarget === RangeRequestSortTarget.KEY && sortOrder !== RangeRequestSortOrder.DESCEND)
    return { sortTarget, sortOrder: RangeRequestSortOrder.NONE };
  // Without an order, servers sort only the keys up to the limit. Which keys those are depends on who applies a pattern.
  return {
    sortTarget,
    sortOrder: flags.get('glob') === 'true' ? sortOrder || RangeRequestSortOrder.ASCEND : sortOrder,
  };
}

function checkBounds(name: string, min: number, max: number): void {
  if (max > 0 && min > max) throw badFeature(`getMin${name}(=${min}) > getMax${name}(=${max})`);
}

async function* chunksOf(session: Session, request: Init<RangeRequest>): AsyncGenerator<RangeResponse> {
  const options = { requireLeader: request.serializable !== true };
  for await (const { rangeResponse } of session.responses(kvService.rangeStream, request, options))
    if (rangeResponse !== undefined) yield rangeResponse;
}

/** Applies a pattern's limit and count here, because only the last chunk says whether the server has filtered. */
async function* matchingChunksOf(session: Session, request: Init<RangeRequest>): AsyncGenerator<RangeResponse> {
  if (request.glob === undefined) return yield* chunksOf(session, request);
  const glob = parseGlob(request.glob);
  const { limit = 0, countOnly = false, keysOnly } = request;
  const keysMax = countOnly ? 0 : limit > 0 ? limit : Number.POSITIVE_INFINITY;
  let count = 0;
  const unlimited = { ...request, limit: 0, countOnly: false, keysOnly: keysOnly || countOnly };
  for await (const chunk of chunksOf(session, unlimited)) {
    const matching = chunk.kvs.filter(({ key }) => glob.matches(key));
    const kvs = matching.slice(0, Math.max(0, keysMax - count));
    count += matching.length;
    yield { ...chunk, kvs, count, more: !countOnly && count > keysMax };
  }
}

/** Prints each chunk as it arrives, so that a range of any size takes bounded memory. */
async function printStream(session: Session, request: Init<RangeRequest>, style: PairStyle): Promise<void> {
  let count = 0;
  for await (const chunk of matchingChunksOf(session, request)) {
    session.show(formatRange(chunk, style));
    count = chunk.count;
    await session.output.drained?.();
  }
  if (count === 0) hintAtGlob(session);
}

/** Reads the range as a stream, which uses less memory on the server. */
async function streamedRange(session: Session, request: Init<RangeRequest>): Promise<RangeResponse> {
  let merged: RangeResponse = { kvs: [], more: false, count: 0 };
  const kvs: KeyValue[] = [];
  for await (const rangeResponse of matchingChunksOf(session, request)) {
    const { header = merged.header, more, count } = rangeResponse;
    for (const pair of rangeResponse.kvs) kvs.push(pair);
    merged = { header, kvs, more: more || merged.more, count: count || merged.count };
  }
  return merged;
}

export function formatRange(response: RangeResponse, style: PairStyle): Printable {
  const { header, kvs, more, count } = response;
  return {
    simple: () => kvs.map((pair) => pairText(pair, style)),
    fields: () => [
      headerFields(header, style.isHex),
      ...kvs.map((pair) => pairFields('', pair, style.isHex)),
      field('More', more),
      field('Count', count),
    ],
    ...messageFormats(RangeResponse, response),
  };
}
