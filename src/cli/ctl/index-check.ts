/** What the commands that write many keys do about indexed collections. */
import type { Bytes } from '../../base/bytes.js';
import { indexPrefixOf } from '../../base/keys/index-keys.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { Caller } from '../../client/caller.js';
import { kvService } from '../../gen/api.js';
import { bool } from '../flags.js';
import { IndexGuard, type KeyChange } from './bulk/index-guard.js';
import { exitCode, Failure } from './failure.js';
import type { Session } from './session.js';

export const assumeNoIndexFlag = bool(
  'assume-no-index',
  'write JSON objects even where you may not read whether they are an indexed collection',
);

type Cluster = Pick<Caller, 'call'>;

const guardOf = (cluster: Cluster, prefixBytesMax?: number) =>
  new IndexGuard((txn) => cluster.call(kvService.txn, txn), prefixBytesMax);

/** Returns a caller whose writes invalidate the indexes that they bypass. */
export const invalidatingIndexes = (cluster: Cluster, prefixBytesMax?: number): Cluster =>
  guardOf(cluster, prefixBytesMax).around(cluster);

const namesMax = 5;

const names = (prefixes: readonly Bytes[]): string =>
  [
    ...prefixes.slice(0, namesMax).map((each) => visibleText(each)),
    ...(prefixes.length > namesMax ? ['...'] : []),
  ].join(', ');

/** Call this before the first write. It throws if the writes could leave an index wrong, and names those they reset. */
export async function checkIndexes(session: Session, changes: AsyncIterable<KeyChange>): Promise<void> {
  const { indexed, denied, unchecked } = await guardOf(session.bulkCaller()).check(changes);
  const fail = (text: string) => new Failure(`${text}\nNothing was changed.`, exitCode.error);
  if (denied.length > 0)
    throw fail(
      `this would bypass the indexes of ${names(denied)}. To have them rebuilt, you need write permission for ${names(denied.map(indexPrefixOf))}`,
    );
  if (unchecked.length > 0 && !session.isOn(assumeNoIndexFlag.name))
    throw fail(
      `cannot tell whether ${names(unchecked)} is an indexed collection of quorate/client, without read permission for ${names(unchecked.map(indexPrefixOf))}\nIf it is not, add --${assumeNoIndexFlag.name}.`,
    );
  if (indexed.length > 0)
    session.output.err(
      `Note: this invalidates the indexes of ${names(indexed)}, which clients then rebuild. Unique values are not checked: call buildIndexes() afterwards to find duplicates.\n`,
    );
}
