/** What the commands that write many keys do about indexed collections. */
import { visibleText } from '../../base/text/visible-text.js';
import type { Caller } from '../../client/caller.js';
import { indexesService, kvService } from '../../gen/api.js';
import { bool } from '../flags.js';
import { type GuardOptions, IndexGuard, type KeyChange, type Refusal } from './bulk/index-guard.js';
import { exitCode, Failure } from './failure.js';
import type { Session } from './session.js';

export const assumeNoIndexFlag = bool(
  'assume-no-index',
  'go on where the command cannot tell whether keys belong to an indexed collection',
);

type Cluster = Pick<Caller, 'call'>;

function refusalText(refusal: Refusal): string {
  const [collection, key] = [visibleText(refusal.collection), visibleText(refusal.key)];
  switch (refusal.reason) {
    case 'denied':
      return `this would bypass the indexes of ${collection}. To have them rebuilt, you need read and write permission for ${key}`;
    case 'overtaken':
      return `a client began to index ${collection} while its records were written, so the indexes may lack some. Have it call buildIndexes(). To go on, you need read and write permission for ${key}`;
    case 'unreadable':
      return `cannot tell whether ${collection} is an indexed collection of quorate/client, without read permission for ${key}\nIf it is not, add --${assumeNoIndexFlag.name}.`;
    case 'mark':
      return `cannot tell whether the empty key ${key} marks an index of quorate/client for ${collection}\nIf it does, call buildIndexes() once with a client of this version, or remove it from the cluster and from the input. If it does not, add --${assumeNoIndexFlag.name}.`;
  }
}

function guardOf(cluster: Cluster, options: Omit<GuardOptions, 'errorOf'>, note = '') {
  return new IndexGuard(
    {
      txn: (txn) => cluster.call(kvService.txn, txn),
      covering: (request) => cluster.call(indexesService.covering, request),
    },
    { ...options, errorOf: (refusal) => new Failure(refusalText(refusal) + note, exitCode.error) },
  );
}

const optionsOf = (session: Session) => ({ assumesNoIndex: session.isOn(assumeNoIndexFlag.name) });

/** Returns a caller whose writes invalidate the indexes that they bypass. */
export const invalidatingIndexes = (session: Session, cluster: Cluster): Cluster =>
  guardOf(cluster, optionsOf(session)).around(cluster);

/** The same for a mirror. It runs unattended and replaces etcdctl's, so it goes on where it cannot tell. */
export const invalidatingKnownIndexes = (cluster: Cluster, prefixBytesMax: number): Cluster =>
  guardOf(cluster, { assumesNoIndex: true, prefixBytesMax }).around(cluster);

const namesMax = 5;

/** Call this before the first write. It throws if the writes could leave an index wrong, and names those they reset. */
export async function checkIndexes(session: Session, changes: AsyncIterable<KeyChange>): Promise<void> {
  const indexed = await guardOf(session.bulkCaller(), optionsOf(session), '\nNothing was changed.').check(changes);
  if (indexed.length === 0) return;
  const names = indexed.slice(0, namesMax).map((each) => visibleText(each));
  session.output.err(
    `Note: this invalidates the indexes of ${names.join(', ')}${indexed.length > namesMax ? ', ...' : ''}. Look-ups scan all records until a client that may write the indexes has rebuilt them.
The records are not checked: call buildIndexes() afterwards. It reports duplicates, and records that cannot be indexed, which block look-ups and writes of unique values.\n`,
  );
}
