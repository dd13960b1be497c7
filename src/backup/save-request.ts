/**
 * Lets a restore ask the uploader to save now. An idle cluster records the passing of time only every few minutes, so
 * its backup does not cover the present.
 *
 * The request is a file in the chain's folder, because `quorateutl` knows only the location. Its content does not
 * matter, because the uploader may be unable to read another user's file. It only ever causes an extra save.
 */
import { Unreadable } from './errors.js';
import { saveRequestPath } from './format/names.js';
import { type ObjectStore, wholeOf } from './store/object-store.js';

/** How often an uploader looks for a request, while its backup is at least this old. */
export const saveRequestPollMs = 2000;

/** Returns false if the location is not writable. */
export const requestSave = (store: ObjectStore, chain: string): Promise<boolean> =>
  store.put(saveRequestPath(chain), [Uint8Array.of(0x0a)], 1).then(
    () => true,
    () => false,
  );

/** Removes the request, and returns whether there was one. An unavailable store has none. */
export async function takeSaveRequest(store: ObjectStore, chain: string): Promise<boolean> {
  const path = saveRequestPath(chain);
  try {
    await wholeOf(store.get(path)).catch((cause: unknown) => cause instanceof Unreadable || Promise.reject(cause));
    await store.remove(path);
    return true;
  } catch {
    return false;
  }
}
