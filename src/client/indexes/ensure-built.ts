/** Builds indexes for the first call that needs them. */
import { abortable } from '../abortable.js';
import type { Deadline, Remaining } from '../deadline.js';
import { EtcdError } from '../errors.js';
import { KeyRef } from '../kv/operation.js';
import { perClient } from '../per-client.js';
import { signalOf } from '../time-limit.js';
import { addEntries } from './build.js';
import type { Entries } from './entries.js';
import { BuildError, type Obstacle, obstacleOf } from './obstacle.js';

/** The builds that a client has in progress, so that concurrent calls share one. */
const buildsOf = perClient(() => new Map<string, Promise<Obstacle[]>>());
/** What kept the last build from completing. Another build is pointless while such a record is not fixed. */
const obstaclesOf = perClient(() => new Map<string, Obstacle[]>());

/** Returns those of the indexes that are not built. Not cached, because a restore can undo a build. */
export async function unbuiltOf<Read>(
  entries: Entries<Read>,
  names: readonly string[],
  remaining: Remaining,
  revision?: number,
): Promise<string[]> {
  if (names.length === 0) return [];
  const reads = names.map((name) => entries.at(name).get({ revision }));
  const { results } = await entries
    .txn()
    .then(...reads)
    .commit(remaining());
  return names.filter((_, at) => results[at] === undefined);
}

/** Throws unless these indexes have the entries of all records, apart from the one that the caller is `replacing`. */
export async function ensureBuilt<Read>(
  entries: Entries<Read>,
  names: readonly string[],
  deadline: Deadline,
  replacing?: Uint8Array,
): Promise<void> {
  // A build that began before this call may have missed a tool's writes. A second one cannot have begun before it.
  for (let builds = 0; builds < 2; builds++) {
    const unbuilt = await unbuiltOf(entries, names, deadline.remaining);
    if (unbuilt.length === 0) return;
    if (await deadline.excluding((remaining) => build(entries, unbuilt, remaining, replacing))) return;
  }
}

/** Resolves to false if it has joined a build that was running. */
async function build<Read>(
  entries: Entries<Read>,
  unbuilt: readonly string[],
  remaining: Remaining,
  replacing?: Uint8Array,
) {
  const { parts } = entries;
  const matters = ({ index, key }: Obstacle) =>
    unbuilt.includes(index) && (replacing === undefined || Buffer.compare(key, replacing) !== 0);
  const { signal, timeoutMs, ...shared } = remaining();
  const id = JSON.stringify([entries.at('').id, [...entries.layout.indexes.keys()], shared.token]);
  const [builds, obstacles] = [buildsOf(parts), obstaclesOf(parts)];
  const known = obstacles.get(id)?.find(matters);
  if (known !== undefined) await throwIfRemains(entries, known, remaining);

  // The build outlives a caller that gives up, or a large collection would never be built by calls with timeouts.
  const start = async () => {
    const found = await addEntries(entries, () => shared);
    if (found.length === 0) obstacles.delete(id);
    else obstacles.set(id, found);
    return found;
  };
  const isOwn = !builds.has(id);
  const running = builds.get(id) ?? start().finally(() => builds.delete(id));
  builds.set(id, running);
  const { timeoutMs: leftMs } = remaining();
  const found = await abortable(running, signalOf({ signal, timeoutMs: leftMs })).catch((cause: unknown) => {
    if (!(cause instanceof EtcdError && cause.is('permissionDenied'))) throw cause;
    const advice = 'call buildIndexes() as a user who may read the records and write the index';
    throw new BuildError(`index '${unbuilt[0]}' has not been built, and this user may not build it: ${advice}`, {
      cause,
    });
  });
  const obstacle = found.find(matters);
  if (obstacle !== undefined) throw obstacle.error;
  return isOwn;
}

async function throwIfRemains<Read>(entries: Entries<Read>, { index, key }: Obstacle, remaining: Remaining) {
  const { layout } = entries;
  const { results } = await entries.txn().then(new KeyRef(layout.records, key).get()).commit(remaining());
  const [record] = results;
  if (record === undefined) return;
  const stored = layout.storedTermsOf(record, index);
  if (stored.terms === undefined) throw obstacleOf(index, record, stored.cause).error;
}
