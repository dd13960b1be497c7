/**
 * Detects a copy of the cluster that has continued a chain while, or after, the cluster moved on to a new one. No
 * uploader notices such a fork, because each chain then has a single writer.
 */
import { equalBytes } from '../../base/bytes.js';
import { type Chain, forkText } from '../chain.js';
import { catchDamage, Damage } from '../errors.js';
import type { StoredChanges } from '../format/names.js';
import type { Repository } from '../repository.js';

/** How many files of each chain to compare. The histories have already split where the new chain begins. */
const comparedFiles = 4;

/** Returns the chains as if the uploader had noticed each such fork: the new chain does not follow the old one. */
export async function withoutForkedLinks(repository: Repository, chains: readonly Chain[]): Promise<Chain[]> {
  const checked: Chain[] = [];
  for (const chain of chains) {
    const { info } = chain;
    const previous = chains.find(({ name }) => name === info?.follows);
    if (info && previous && (await disagree(repository, previous, chain).catch(catchDamage)) === true)
      checked.push({ ...chain, info: { ...info, follows: '', reason: `${previous.name}: ${forkText}` } });
    else checked.push(chain);
  }
  return checked;
}

async function disagree(repository: Repository, previous: Chain, next: Chain): Promise<boolean> {
  const keyId = repository.key?.id ?? '';
  if ([previous, next].some(({ info }) => info?.keyId !== keyId)) return false;
  const lastIndex = previous.head?.index ?? 0;
  const ofNext = await entriesOf(repository, next, { firstIndex: 0, lastIndex });
  const [first] = ofNext.keys();
  if (first === undefined) return false;
  for (const [index, { term, data }] of await entriesOf(repository, previous, { firstIndex: first, lastIndex })) {
    const other = ofNext.get(index);
    if (other === undefined) continue;
    // Empty data matches anything, because uploaders strip logins and skipped entries.
    if (term !== other.term || (data.length > 0 && other.data.length > 0 && !equalBytes(data, other.data))) return true;
  }
  return false;
}

/** Reads the first few files that have entries within a range, and returns their entries by index. */
async function entriesOf(
  repository: Repository,
  chain: Chain,
  { firstIndex, lastIndex }: { readonly firstIndex: number; readonly lastIndex: number },
) {
  const files: StoredChanges[] = [];
  for await (const file of repository.changes(chain, firstIndex)) {
    if (file.first > lastIndex || files.length === comparedFiles) break;
    if (file.first <= file.index) files.push(file);
  }
  const read = await Promise.all(files.map((file) => repository.readChanges(file).catch(catchDamage)));
  const entries = read.flatMap((changes) => (changes instanceof Damage ? [] : changes.entries));
  return new Map(entries.map((entry) => [entry.index, entry]));
}
