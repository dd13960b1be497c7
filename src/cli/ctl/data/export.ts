/** `quoratectl export` and `quoratectl import`: keys and values as lines of JSON, to edit, to compare, to carry elsewhere. */

import { createReadStream } from 'node:fs';
import { countText } from '../../../base/count-text.js';
import type { Init } from '../../../base/message-table.js';
import { visibleText } from '../../../base/visible-text.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { CompareCompareTarget, kvService, type RequestOp } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { on } from '../../flags.js';
import { badArguments, invalidInput } from '../failure.js';
import { groups } from '../groups.js';
import { keyRange } from '../kv/key-range.js';
import { inSession, type Session } from '../session.js';
import { batchesOf, type ReadPair, readPairs } from './pair-file.js';
import { pairLine } from './pair-line.js';
import { textLines } from './text-lines.js';

export const exportCommand: Command = {
  use: 'export [prefix]',
  short: 'Prints keys and values as lines of JSON',
  long: `Prints all pairs whose keys begin with the prefix, at a single revision. 'quoratectl import' reads them.

$ quoratectl export config/ > config.jsonl`,
  group: groups.keyValue,
  isOwn: true,
  flags: [],
  run: inSession(async (session) => {
    const [prefix = ''] = session.args;
    if (session.args.length > 1) throw badArguments('export takes one prefix at most');
    for await (const { kvs } of pagesOf(await session.channel(), keyRange([prefix], true, false), {}))
      session.print(kvs.map(pairLine));
  }),
};

export const importCommand: Command = {
  use: 'import [file]',
  short: 'Puts keys and values that were exported',
  long: `Reads lines of JSON such as {"key":"config/a","value":"1"} from the file or standard input, and puts these pairs.
It also reads what 'etcdctl get -w json' has written.

Pairs that had a lease are left out, because their lease no longer exists, so they would never expire.`,
  group: groups.keyValue,
  isOwn: true,
  flags: [
    on('keep-existing', 'do not overwrite existing keys'),
    on('with-leased', 'also import pairs that had a lease, without the lease'),
  ],
  run: inSession(async (session) => {
    const [file] = session.args;
    if (session.args.length > 1) throw badArguments('import takes one file at most');
    const counts = { put: 0, kept: 0, leased: 0 };
    for await (const batch of batchesOf(pairsIn(session, file, () => counts.leased++))) {
      const put = await putAll(session, batch);
      counts.put += put;
      counts.kept += batch.length - put;
    }
    const left = [
      counts.kept > 0 ? `${counts.kept} existed already` : '',
      counts.leased > 0 ? `${counts.leased} had a lease` : '',
    ].filter((text) => text !== '');
    session.print(`put ${countText(counts.put, 'key')}${left.length === 0 ? '' : `; left out: ${left.join(', ')}`}\n`);
  }),
};

async function* pairsIn(session: Session, file: string | undefined, skipped: () => void): AsyncIterable<ReadPair> {
  const input = file === undefined || file === '-' ? process.stdin : createReadStream(file);
  let number = 0;
  for await (const line of textLines(input)) {
    number++;
    if (line === undefined) throw invalidInput(`line ${number} is not UTF-8`);
    const pairs = line.trim() === '' ? [] : readPairs(line);
    if (pairs === undefined)
      throw invalidInput(`line ${number} is not {"key":"...","value":"..."}: ${visibleText(line.slice(0, 80))}`);
    for (const pair of pairs) {
      if (pair.hasLease && !session.isOn('with-leased')) skipped();
      else yield pair;
    }
  }
}

/** Returns how many pairs were put. */
async function putAll(session: Session, batch: readonly ReadPair[]): Promise<number> {
  const isCareful = session.isOn('keep-existing');
  const success = batch.map(({ key, value }): Init<RequestOp> => {
    const put = { requestPut: { key, value } };
    const isNew = { key, target: CompareCompareTarget.VERSION, version: 0 };
    return isCareful ? { requestTxn: { compare: [isNew], success: [put] } } : put;
  });
  const { responses } = await session.call(kvService.txn, { success });
  return responses.filter(({ responseTxn }) => responseTxn?.succeeded ?? true).length;
}
