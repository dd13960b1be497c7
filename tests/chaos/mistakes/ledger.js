// @ts-check
/** The keys that every linearizable read must return: those that were acknowledged, and those that a read has returned. */

/** @import { Member } from '../../harness/member.js' */

const timeoutMs = 30_000;
/** @param {string} text */
export const base64 = (text) => Buffer.from(text).toString('base64');

/** A member has given a wrong result. */
export class Unsafe extends Error {}

/**
 * Sends one request to one member, without a retry. Resolves to undefined unless it succeeds.
 *
 * @param {Member} member
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Record<string, any> | undefined>}
 */
export async function post({ url }, path, body = {}, signal = AbortSignal.timeout(timeoutMs)) {
  const request = { method: 'POST', body: JSON.stringify(body), signal };
  try {
    const response = await fetch(`${url}/v3/${path}`, request);
    const result = /** @type {Record<string, any>} */ (await response.json());
    return response.ok ? result : undefined;
  } catch {
    return undefined;
  }
}

export class Ledger {
  /** @type {Set<string>} */
  keys = new Set();
  #writes = 0;

  /**
   * Writes a new key. Resolves to its revision if the write was acknowledged.
   *
   * @param {Member} member
   * @param {AbortSignal} [signal]
   */
  async write(member, signal) {
    const key = base64(`key/${++this.#writes}`);
    const response = await post(member, 'kv/put', { key, value: key }, signal);
    if (response === undefined) return undefined;
    this.keys.add(key);
    return Number(response.header.revision);
  }

  /**
   * Reads all keys. Resolves to whether the member has served the read, and throws `Unsafe` if a key is missing.
   *
   * @param {Member} member
   * @param {AbortSignal} [signal]
   */
  async read(member, signal) {
    const expected = [...this.keys];
    const response = await post(member, 'kv/range', { key: base64('key/'), range_end: base64('key0') }, signal);
    if (response === undefined) return false;
    /** @type {{ key: string, value: string }[]} */
    const pairs = response.kvs ?? [];
    const found = new Set(pairs.filter(({ key, value }) => key === value).map(({ key }) => key));
    const missing = expected.filter((key) => !found.has(key)).length;
    if (missing > 0) throw new Unsafe(`a read on ${member.name} lacks ${missing} of ${expected.length} writes`);
    for (const key of found) this.keys.add(key);
    return true;
  }
}
