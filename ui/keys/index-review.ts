/** What the dashboard does and says about indexed collections. It is loaded on first use. */
import type { IndexCalls } from '../../src/cli/ctl/bulk/index-finder';
import { IndexGuard, type KeyChange, type Refusal } from '../../src/cli/ctl/bulk/index-guard';
import type { SendTxn } from '../../src/cli/ctl/bulk/txn-steps';
import { CoveringRequest, CoveringResponse } from '../../src/gen/api';
import { fetchJson, paced } from '../api/api';
import { shownKey } from '../api/bytes';
import { errorMessage, LateFailure } from '../api/errors';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';
import { t } from '../app/texts';
import { shortList } from './protected-keys';
import { txnSender } from './txn-sender';

const refusalTexts = {
  denied: 'This bypasses an index, so you need read and write permission for {key}.',
  overtaken: 'A client began to index {name} while its records were written. Have it call buildIndexes().',
  unreadable: 'You may not read whether {name} has an index. If it has none, use quoratectl with --assume-no-index.',
  mark: 'The empty key {key} may mark an index of {name}. If it does, remove it. If not, use quoratectl with --assume-no-index.',
} as const;

const errorOf = ({ reason, collection, key }: Refusal) =>
  new Error(t(refusalTexts[reason], { name: shownKey(collection), key: shownKey(key) }));

const lateErrorOf = (cause: unknown) => new LateFailure(errorMessage(cause), { cause });

export const guardWith = (calls: IndexCalls): IndexGuard => new IndexGuard(calls, { errorOf, lateErrorOf });

/** Returns a guard whose look-ups wait out rate limits until the user stops the job. */
export function guardOf(txn: SendTxn, stopped = new AbortController().signal): IndexGuard {
  const covering: IndexCalls['covering'] = async (request) => {
    const ask = () => fetchJson<Json>('v3/indexes/covering', jsonOf(CoveringRequest, request));
    return messageIn(CoveringResponse, await paced(ask, stopped));
  };
  return guardWith({ txn, covering });
}

/** Returns sentences to append to a preview. Throws if the changes could leave an index wrong. */
export async function indexWarning(
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
  stopped: AbortSignal,
): Promise<string> {
  const indexed = await guardOf(txnSender(stopped), stopped).check(changes);
  if (indexed.length === 0) return '';
  const names = shortList(indexed.map(shownKey));
  return ` ${t('This invalidates the indexes of {names}. Look-ups scan all records until a client has rebuilt them. Unique values are not checked.', { names })}`;
}
