/** The optional ID of an item. It is part of the item's name, so that a worker knows it without another read. */
import { checkedName } from '../names.js';

/** An ID is repeated in each key of its item. */
const idBytesMax = 256;

export function checkedId(given: string): string {
  const id = checkedName(given, 'the ID of an item');
  const bytes = Buffer.byteLength(id);
  if (bytes === 0 || bytes > idBytesMax)
    throw new RangeError(`the ID of an item must have 1 to ${idBytesMax} bytes, not ${bytes}`);
  return id;
}

/** Escapes an ID, because an item's name has a fixed number of slashes. */
export const encodedId = (id: string): string => id.replaceAll('%', '%25').replaceAll('/', '%2F');

/** Returns the ID in an item's name or key. */
export const idOf = (item: string): string | undefined =>
  /\/\d{3}-[\da-f-]{36}\.([^/]+)$/.exec(item)?.[1]?.replaceAll('%2F', '/').replaceAll('%25', '%');

/** Returns the random part of an item's name or key. */
export const uuidOf = (item: string): string | undefined => /\/\d{3}-([^/.]+)[^/]*$/.exec(item)?.[1];
