/** What a preview says about indexed collections. It is loaded on first use. */
import { indexPrefixOf } from '../../src/base/keys/index-keys';
import { IndexGuard, type KeyChange } from '../../src/cli/ctl/bulk/index-guard';
import { shownKey } from '../api/bytes';
import { t } from '../app/texts';
import { shortList } from './protected-keys';
import { txnSender } from './txn-sender';

/** Returns sentences to append to a preview. Throws if the user may not invalidate an index that the changes bypass. */
export async function indexWarning(
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
  stopped: AbortSignal,
): Promise<string> {
  const { indexed, denied, unchecked } = await new IndexGuard(txnSender(stopped)).check(changes);
  const names = (prefixes: readonly Uint8Array[]) => ({ names: shortList(prefixes.map(shownKey)) });
  if (denied.length > 0)
    throw new Error(
      t('This bypasses an index, so you need write permission for {names}.', names(denied.map(indexPrefixOf))),
    );
  return [
    indexed.length > 0 &&
      t('Clients will rebuild the indexes of {names}. Unique values are not checked.', names(indexed)),
    unchecked.length > 0 &&
      t('You may not read whether {names} has an index. If it has, do not go on.', names(unchecked)),
  ]
    .map((sentence) => (sentence ? ` ${sentence}` : ''))
    .join('');
}
