/** For tests: a store in memory, and chains to put into it. */
import { noBytes } from '../base/bytes.js';
import { entryType } from '../wire/raftpb/types.js';
import { Missing } from './errors.js';
import { chainName, noAnchor } from './format/names.js';
import type { Repository } from './repository.js';
import { type Listed, type ObjectStore, type Pieces, wholeOf } from './store/object-store.js';

export class MemoryStore implements ObjectStore {
  readonly name = 'memory';
  readonly files = new Map<string, Buffer>();

  async *list(folder: string, after = ''): AsyncIterable<Listed> {
    const inside = [...this.files.keys()].filter((path) => path.startsWith(folder));
    for (const name of new Set(inside.map((path) => path.slice(folder.length).replace(/\/.*/, '')).sort())) {
      const file = this.files.get(folder + name);
      if (name > after) yield { name, isFolder: file === undefined, sizeBytes: file?.length ?? 0 };
    }
  }

  async *get(path: string): AsyncIterable<Uint8Array> {
    const file = this.files.get(path);
    if (file === undefined) throw new Missing(path);
    yield file;
  }

  async put(path: string, pieces: Pieces): Promise<void> {
    this.files.set(path, await wholeOf(pieces));
  }

  async remove(path: string): Promise<void> {
    this.files.delete(path);
  }

  prepare(): void {}
  async makeFolder(): Promise<void> {}
  async removeFolder(): Promise<void> {}
  async removeUnfinished(): Promise<void> {}
  close(): void {}
}

export const someSettings = { heartbeatMs: 100, electionMs: 1000, learnersMax: 1, leaseCheckpointPersist: false };

/**
 * Writes a chain such as `S10 11-20 21-30 S30`: snapshots and change files, by their indexes. Each entry has its index as
 * its revision, and as its time in seconds.
 */
export async function putChain(repository: Repository, files: string, { follows = '', cluster = 'c1' } = {}) {
  const chain = chainName((await repository.chainNames()).length, cluster, '0000');
  const markAt = (index: number) => ({ index, revision: index, timeMs: index * 1000 });
  await repository.beginChain(chain, { follows, reason: '' });
  for (const file of files.split(' ')) {
    const [first = 0, last] = file.replace('S', '').split('-').map(Number);
    if (last === undefined) await repository.putSnapshot(chain, markAt(first), [Buffer.from(file)], file.length);
    else {
      const entry = (i: number) => ({ index: first + i, term: 1, type: entryType.normal, data: noBytes });
      const entries = Array.from({ length: last - first + 1 }, (_, i) => entry(i));
      const span = { ...markAt(last), first, anchor: noAnchor };
      await repository.putChanges(chain, span, { settings: someSettings, entries, marks: [markAt(last)] });
    }
  }
  return chain;
}
