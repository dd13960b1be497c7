/** Decides what an import writes. Each put is conditional on the state of its key that the plan has seen. */
import { equalBytes } from '../../src/base/bytes';
import { protectionOf } from '../../src/cli/ctl/bulk/protection';
import { batchesOf, omissionOf, type ParsedPair } from '../../src/cli/ctl/data/pair-file';
import { IndexKeys } from '../../src/diagnosis/indexes';
import type { KeyValue } from '../../src/gen/api';
import { binaryStringOf } from '../api/bytes';

interface PlannedPut extends Pick<ParsedPair, 'key' | 'value'> {
  /** The revision that the key must have, or 0 if it must not exist. */
  readonly revision: number;
  readonly losesLease: boolean;
}

export interface ImportPlan {
  readonly keepsExisting: boolean;
  readonly puts: readonly PlannedPut[];
  /** The number of pairs that are skipped because they had a lease. */
  readonly leased: number;
  /** The number of pairs that are skipped because they belong to an index, or would replace the key of a lock. */
  readonly omitted: number;
  /** The number of pairs that are skipped because they are stored already. */
  readonly same: number;
}

export type LookUp = (
  keys: readonly Uint8Array[],
) => Promise<readonly (Pick<KeyValue, 'value' | 'modRevision' | 'lease'> | undefined)[]>;

export function planToKeep(pairs: readonly ParsedPair[]): ImportPlan {
  const indexKeys = new IndexKeys();
  for (const pair of pairs) indexKeys.add(pair);
  const puts = pairs
    .filter((pair) => !indexKeys.has(pair) && !omissionOf(pair, false))
    .map((pair) => ({ ...pair, revision: 0, losesLease: false }));
  const omitted = pairs.filter((pair) => indexKeys.has(pair)).length;
  return { keepsExisting: true, puts, leased: pairs.length - puts.length - omitted, omitted, same: 0 };
}

export async function planToOverwrite(pairs: readonly ParsedPair[], lookUp: LookUp): Promise<ImportPlan> {
  const { puts: wanted, leased, omitted } = planToKeep(pairs);
  // If the file has a key twice, its last value wins.
  const unique = new Map(wanted.map((pair) => [binaryStringOf(pair.key), pair]));
  const puts: PlannedPut[] = [];
  let locks = 0;
  for await (const batch of batchesOf(unique.values())) {
    const stored = await lookUp(batch.map(({ key }) => key));
    for (const [at, { key, value }] of batch.entries()) {
      const old = stored[at];
      if (old?.lease === 0n && equalBytes(old.value, value)) continue;
      if (protectionOf(old && { ...old, key }) === 'lock') locks++;
      else
        puts.push({ key, value, revision: old?.modRevision ?? 0, losesLease: old !== undefined && old.lease !== 0n });
    }
  }
  return { keepsExisting: false, puts, leased, omitted: omitted + locks, same: unique.size - puts.length - locks };
}
