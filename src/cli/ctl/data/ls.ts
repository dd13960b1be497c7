/** `quoratectl ls`: lists the direct children of a prefix, or the keys that match a pattern. */
import { type Bytes, concatBytes, utf8 } from '../../../base/bytes.js';
import { rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { FilteredSpan } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { text, uint } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { chosenRevision } from '../kv/get.js';
import { globFlag, globRange, hintAtGlob } from '../kv/glob.js';
import { printListing } from '../listing.js';
import { inSession, type Session } from '../session.js';
import { type Child, childrenOf, type ReadRange } from './children.js';
import { jsonField } from './pair-line.js';

export const lsCommand: Command = {
  use: 'ls [prefix]',
  short: 'Lists the keys and folders directly under a prefix',
  long: `Lists the keys and folders directly under a prefix, with the number of keys in each folder.
If the prefix names a folder, its last slash may be omitted.
With --glob, lists all keys that match a pattern, at any depth.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    text('separator', 'the character that ends the name of a folder', '/'),
    uint('limit', 'list at most this many children'),
    uint('rev', 'list as of this revision'),
    text('time', 'list as of this time, such as 2026-03-01T14:30:00Z or "10m ago"'),
    globFlag,
  ],
  run: inSession(async (session) => {
    const limit = session.number('limit') || Infinity;
    const matching = globRange(session.args, session.flags);
    const children: Child[] = [];
    for await (const child of matching === undefined ? childrenIn(session) : keysIn(session, matching))
      if (children.push(child) > limit) break;
    const hasMore = children.splice(limit).length > 0;
    printListing(session, {
      headers: ['NAME', 'KEYS'],
      rows: children.map(({ key, isFolder, keys }) => [visibleText(key), isFolder ? String(keys) : '']),
      firstNumericColumn: 1,
      json: { children: children.map(({ key, ...child }) => ({ ...jsonField('key', key), ...child })), more: hasMore },
    });
    if (hasMore) session.output.err('There are more. Raise --limit to see them.\n');
    if (children.length === 0) hintAtGlob(session);
  }),
};

async function* childrenIn(session: Session): AsyncGenerator<Child> {
  const [word = '', ...rest] = session.args;
  if (rest.length > 0) throw badArguments('ls takes at most one prefix');
  const [separator, ...more] = utf8(session.text('separator'));
  if (separator === undefined || more.length > 0)
    throw badArguments('--separator takes one ASCII character, such as / or :');
  const read = readerOf(session, await listedRevision(session));
  yield* childrenOf(read, { prefix: await asFolder(read, argumentBytes(word), separator), separator });
}

async function* keysIn(session: Session, matching: FilteredSpan): AsyncGenerator<Child> {
  if (session.text('separator') !== '/') throw badArguments('the separator of a pattern is always /');
  const request = { ...matching, keysOnly: true, revision: await listedRevision(session) };
  for await (const { kvs } of pagesOf(session, request, {}))
    for (const { key } of kvs) yield { key: key.slice(), isFolder: false, keys: 1 };
}

const listedRevision = async (session: Session): Promise<number> =>
  session.isGiven('time') ? chosenRevision(session) : session.number('rev');

/** Reads at `first`, or if that is 0, at the revision of the first response. */
function readerOf(session: Session, first: number): ReadRange {
  let revision = first;
  return async (request) => {
    const response = await session.call(kvService.range, { ...request, revision });
    revision ||= response.header?.revision ?? 0;
    return response;
  };
}

/** Turns `app` into `app/` if that folder has keys. */
async function asFolder(read: ReadRange, prefix: Bytes, separator: number): Promise<Bytes> {
  if (prefix.length === 0 || prefix.at(-1) === separator) return prefix;
  const key = concatBytes([prefix, Uint8Array.of(separator)]);
  return (await read({ key, rangeEnd: rangeEndOfPrefix(key), countOnly: true })).count > 0 ? key : prefix;
}
