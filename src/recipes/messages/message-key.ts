/**
 * The key of a message: the lease of its publisher in hex, a slash, and the time in microseconds. Earlier versions wrote a
 * counter in place of the time, so their messages look old.
 */
let lastUs = 0;

/** Returns a unique key. The lease belongs to this process, and the timestamp increases with each call. */
export function newMessageKey(lease: bigint): string {
  lastUs = Math.max(lastUs + 1, Date.now() * 1000);
  return `${BigInt.asUintN(64, lease).toString(16)}/${lastUs}`;
}

/** Whether a key is one of this topic's messages. Other keys belong to nested topics, such as `orders/messages`. */
export const isMessageKey = (key: string): boolean => /^[0-9a-f]+\/\d+$/.test(key);

export const publishedUsOf = (key: string): number => Number(key.slice(key.indexOf('/') + 1));
