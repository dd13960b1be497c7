/** `quoratectl ls`: lists the direct children of a prefix. */
import { type Bytes, concatBytes, utf8 } from '../../../base/bytes.js';
import { rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { text, uint } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { inSession, type Session } from '../session.js';
import { type Child, childrenOf, type ReadRange } from './children.js';
import { jsonField } from './pair-line.js';

export const lsCommand: Command = {
  use: 'ls [prefix]',
  short: 'Lists the keys and folders directly under a prefix',
  long: `Lists the keys and folders directly under a prefix, with the number of keys in each folder.
If the prefix names a folder, its last slash may be omitted.`,
  group: groups.keyValue,
  isExtension: true,
  flags: [
    text('separator', 'the character that ends the name of a folder', '/'),
    uint('limit', 'list at most this many children'),
    uint('rev', 'list as of this revision'),
  ],
  run: inSession(async (session) => {
    const [word = '', ...rest] = session.args;
    if (rest.length > 0) throw badArguments('ls takes at most one prefix');
    const [separator, ...more] = utf8(session.text('separator'));
    if (separator === undefined || more.length > 0)
      throw badArguments('--separator takes one ASCII character, such as / or :');
    const read = readerOf(session);
    const prefix = await asFolder(read, argumentBytes(word), separator);
    const limit = session.number('limit') || Infinity;
    const children: Child[] = [];
    for await (const child of childrenOf(read, { prefix, separator })) if (children.push(child) > limit) break;
    const hasMore = children.splice(limit).length > 0;
    printListing(session, {
      headers: ['NAME', 'KEYS'],
      rows: children.map(({ key, isFolder, keys }) => [visibleText(key), isFolder ? String(keys) : '']),
      firstNumericColumn: 1,
      json: { children: children.map(({ key, ...child }) => ({ ...jsonField('key', key), ...child })), more: hasMore },
    });
    if (hasMore) session.output.err('There are more. Raise --limit to see them.\n');
  }),
};

/** Reads at `--rev`, or else at the revision of the first response. */
function readerOf(session: Session): ReadRange {
  let revision = session.number('rev');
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
