/** Warns before an import empties keys. In the output of `get --keys-only -w json`, all values look empty. */
import type { Bytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { countText } from '../../../base/text/count-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { kvService, type TxnRequest } from '../../../gen/api.js';
import type { Session } from '../session.js';
import { batchesOf, type ParsedPair } from './pair-file.js';
import { lookUp, runSteps } from './relocation.js';

/** `pairs` are the ones to be written, and have no values. */
export async function warnOfEmptiedValues(session: Session, pairs: AsyncIterable<ParsedPair>): Promise<void> {
  const warn = (effect: string) =>
    session.output.err(`Warning: the input has no values, as if it was made with --keys-only. ${effect}\n`);
  await session.channel();
  const cluster = session.bulkCaller();
  let first: Bytes | undefined;
  let count = 0;
  let revision = 0;
  const read = async (txn: Init<TxnRequest>) => {
    const response = await cluster.call(kvService.txn, txn);
    revision = Number(response.header?.revision ?? 0);
    return response;
  };
  try {
    for await (const batch of batchesOf(pairs))
      for (const pair of await runSteps(lookUp(batch.map(({ key }) => key)), read)) {
        if (pair === undefined || pair.value.length === 0) continue;
        first ??= pair.key;
        count++;
      }
  } catch (cause) {
    // The user may be allowed to write, but not to read.
    if (!(cause instanceof EtcdError)) throw cause;
    return warn('It empties any of its keys that exist.');
  }
  if (first === undefined) return;
  const undo = `Until the next compaction, get --rev=${revision} reads the old values.`;
  warn(`It empties ${countText(count, 'existing key')}, starting with ${visibleText(first)}. ${undo}`);
}
