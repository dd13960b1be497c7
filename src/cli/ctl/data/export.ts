/** `quoratectl export`: prints keys and values as JSON lines. */

import { pagesOf } from '../../../client/kv/pages.js';
import { paced } from '../../../client/paced-caller.js';
import type { Command } from '../../command-tree.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { keyRange } from '../kv/key-range.js';
import { inSession } from '../session.js';
import { pairLine } from './pair-line.js';
import { pastFlags, pastRevision } from './past-revision.js';

/** Limits the size of one write, because a page of large values can take gigabytes once it is escaped. */
const linesPerWrite = 32;

export const exportCommand: Command = {
  use: 'export [prefix]',
  short: 'Prints keys and values as JSON Lines',
  long: `Prints all pairs whose keys begin with the prefix, at a single revision. 'quoratectl import' reads them.

$ quoratectl export config/ > config.jsonl`,
  group: groups.keyValue,
  isExtension: true,
  flags: pastFlags('export the keys as of'),
  run: inSession(async (session) => {
    const [prefix = ''] = session.args;
    if (session.args.length > 1) throw badArguments('export takes at most one prefix');
    const request = { ...keyRange([prefix], true, false), revision: (await pastRevision(session)) ?? 0 };
    for await (const { kvs } of pagesOf(paced(await session.channel()), request, {}))
      for (let at = 0; at < kvs.length; at += linesPerWrite) {
        session.print(kvs.slice(at, at + linesPerWrite).map(pairLine));
        await session.output.drained?.();
      }
  }),
};
