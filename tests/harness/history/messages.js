// @ts-check
/**
 * etcd's messages as the checker takes them, whichever client recorded them: plain objects with the field names of
 * protobuf's JSON form. Bytes are strings, lease ids are decimal strings, other integers and enums are numbers. Fields
 * with a zero value are left out, and the header of a response has only a revision.
 *
 * @typedef {{ key: string, value?: string, lease?: string, createRevision?: number, modRevision: number, version?: number }} KeyValue
 * @typedef {{ type?: number, kv: KeyValue, prevKv?: KeyValue | undefined }} Event `type` is 1 for a deletion.
 * @typedef {{ key?: string, rangeEnd?: string }} KeyRange
 * @typedef {KeyRange & { limit?: number, revision?: number, serializable?: boolean, keysOnly?: boolean, countOnly?: boolean }} Range
 * @typedef {{ key: string, value?: string, lease?: string, prevKv?: boolean, ignoreValue?: boolean, ignoreLease?: boolean }} Put
 * @typedef {KeyRange & { prevKv?: boolean }} DeleteRange
 * @typedef {Partial<KeyValue> & KeyRange & { target?: number, result?: number }} Compare
 * @typedef {{ compare?: Compare[], success?: Request[], failure?: Request[] }} Txn
 * @typedef {{ requestRange?: Range, requestPut?: Put, requestDeleteRange?: DeleteRange, requestTxn?: Txn }} Request
 * @typedef {{ header: { revision: number }, [field: string]: any }} Response
 */

/**
 * Converts a message of the generated code, or leaves the zero values out of a plain one.
 *
 * @param {any} message
 * @returns {any}
 */
export function plain(message) {
  if (typeof message === 'bigint') return Number(message);
  if (typeof message !== 'object') return message;
  if (message instanceof Uint8Array) return Buffer.from(message).toString('latin1');
  if (Array.isArray(message)) return message.map(plain);
  /** @type {Record<string, unknown>} */
  const fields = {};
  for (const [name, field] of Object.entries(message)) {
    if (!field || field.length === 0 || name === '$typeName') continue;
    if (field.case !== undefined) fields[field.case] = plain(field.value);
    else fields[name] = name === 'lease' ? String(field) : plain(field);
  }
  return fields;
}

/**
 * @param {{ header?: { revision: bigint | number } }} response
 * @returns {Response}
 */
export const plainResponse = (response) => plain({ ...response, header: { revision: response.header?.revision } });

/**
 * @param {string} key
 * @param {KeyRange} range
 */
export function isInRange(key, { key: first = '', rangeEnd }) {
  if (rangeEnd === undefined) return key === first;
  return key >= first && (rangeEnd === '\0' || key < rangeEnd);
}

/**
 * Returns the values that a request may put.
 *
 * @param {Request} request
 * @returns {string[]}
 */
export function valuesOf({ requestPut, requestTxn }) {
  if (requestPut?.value !== undefined) return [requestPut.value];
  return [...(requestTxn?.success ?? []), ...(requestTxn?.failure ?? [])].flatMap(valuesOf);
}

const keyValueFields = /** @type {const} */ (['key', 'value', 'lease', 'createRevision', 'modRevision', 'version']);

/**
 * @param {KeyValue | undefined} a
 * @param {KeyValue | undefined} b
 */
export const sameKeyValue = (a, b) => keyValueFields.every((field) => a?.[field] === b?.[field]);

/**
 * Ignores previous values.
 *
 * @param {Event | undefined} a
 * @param {Event | undefined} b
 */
export const sameEvent = (a, b) => a?.type === b?.type && sameKeyValue(a?.kv, b?.kv);

/** @param {unknown} message */
export const show = (message) => JSON.stringify(message)?.slice(0, 1200) ?? 'nothing';

/**
 * Removes the leases from the responses to keys-only ranges, because Quorate returns them and etcd 3.7.5 does not.
 *
 * @param {Request | undefined} request
 * @param {Partial<Response> | undefined} response
 * @returns {Partial<Response> | undefined}
 */
export function withoutKeysOnlyLeases({ requestRange, requestTxn } = {}, response = undefined) {
  /** @type {{ kvs?: KeyValue[], responses?: Record<string, Response>[], [field: string]: unknown }} */
  const { kvs, responses, succeeded } = response ?? {};
  if (requestRange?.keysOnly && kvs) return { ...response, kvs: kvs.map(({ lease, ...kv }) => kv) };
  if (!requestTxn || !responses) return response;
  const requests = succeeded ? requestTxn.success : requestTxn.failure;
  const stripped = responses.map((each, at) =>
    Object.fromEntries(
      Object.entries(each).map(([name, inner]) => [name, withoutKeysOnlyLeases(requests?.[at], inner)]),
    ),
  );
  return { ...response, responses: stripped };
}
