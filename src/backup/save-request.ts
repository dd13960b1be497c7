/**
 * Lets a restore ask the uploader to save now. An idle cluster records the passing of time only every few minutes, so
 * its backup does not cover the present.
 *
 * The request is a file in the chain's folder, because `quorateutl` knows only the location. Its content does not
 * matter, because the uploader may be unable to read another user's file. It only ever causes an extra save.
 *
 * If the store rejects deletions, the first request remains. Later ones are then numbered, and the uploader remembers
 * which it has handled.
 */
import { Unreadable } from './errors.js';
import { saveRequestPath } from './format/names.js';
import { type ObjectStore, wholeOf } from './store/object-store.js';

/** The uploader's poll interval for save requests. It polls only while the backup lags by at least this much. */
export const saveRequestPollMs = 2000;

/** While undeletable requests exist, relist them every this many polls, because a lifecycle rule may delete them. */
const pollsPerListing = 150;

async function requestsIn(store: ObjectStore, chain: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { name } of store.list(`${chain}/`)) paths.push(`${chain}/${name}`);
  return paths.filter((path) => isSaveRequest(chain, path));
}

export const isSaveRequest = (chain: string, path: string): boolean =>
  path.replace(/-\d+$/, '') === saveRequestPath(chain);

/** Returns the first request path that is not in `taken`. */
function nextPath(chain: string, taken: ReadonlySet<string>): string {
  let path = saveRequestPath(chain);
  for (let number = 2; taken.has(path); number++) path = `${saveRequestPath(chain)}-${number}`;
  return path;
}

/** Writes a save request. Returns its path, or undefined if the location is not writable. */
export async function requestSave(store: ObjectStore, chain: string): Promise<string | undefined> {
  try {
    const path = nextPath(chain, new Set(await requestsIn(store, chain)));
    await store.put(path, [Uint8Array.of(0x0a)], 1);
    return path;
  } catch {
    return undefined;
  }
}

/** Polls for save requests on behalf of the uploader. */
export class SaveRequests {
  readonly #store: ObjectStore;
  /** Requests that were handled, but could not be removed. */
  #handled = new Set<string>();
  #polls = 0;

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** Removes the requests, and returns whether one was new. Returns false if the store is unavailable. */
  async take(chain: string): Promise<boolean> {
    const store = this.#store;
    try {
      // Reads cost less than a listing. A restore may have removed the first request, whose name is then free again.
      const hasNext = await this.#exists(nextPath(chain, this.#handled));
      const mayBeDeleted =
        this.#handled.size > 0 &&
        !hasNext &&
        (++this.#polls % pollsPerListing === 0 || !(await this.#exists(saveRequestPath(chain))));
      if (!hasNext && !mayBeDeleted) return false;
      const paths = await requestsIn(store, chain);
      const fresh = paths.filter((path) => !this.#handled.has(path));
      const handled = new Set(paths);
      this.#handled = handled;
      for (const path of fresh)
        await store.remove(path).then(
          () => handled.delete(path),
          () => {},
        );
      return fresh.length > 0;
    } catch {
      return false;
    }
  }

  #exists(path: string): Promise<boolean> {
    return wholeOf(this.#store.get(path)).then(
      () => true,
      (cause: unknown) => cause instanceof Unreadable,
    );
  }
}
