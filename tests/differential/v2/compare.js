/** Compares two responses after removing what must differ: times, and the order of lists that are not sorted. */

/**
 * A long TTL may be some seconds shorter in one of the responses. Short ones are not compared, because etcd leaves out the
 * field in the last second.
 */
const roundedTtl = (seconds) => Math.round(Number(seconds) / 1000) * 1000;

const masks = [
  [/"expiration":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z"/g, '"expiration":"time"'],
  [/,"ttl":(-?\d+)/g, (_, seconds) => (Math.abs(seconds) < 500 ? '' : `,"ttl":${roundedTtl(seconds)}`)],
  // Later versions of Go have shorter escapes. Bytes that are not UTF-8 become this character, which Go escapes.
  [/\\u0008/g, '\\b'],
  [/\\u000c/g, '\\f'],
  [/\\ufffd/g, '\ufffd'],
  [/http:\/\/127\.0\.0\.1:\d+/g, 'http://address'],
];

/** `isSorted` keeps the order of lists. */
export function masked(body, isSorted = true) {
  const text = masks.reduce((masking, [pattern, replacement]) => masking.replace(pattern, replacement), body);
  return isSorted || !text.includes('"nodes"') ? text : JSON.stringify(sorted(JSON.parse(text)));
}

function sorted(value) {
  if (Array.isArray(value)) return value.map(sorted).sort((a, b) => (a.key < b.key ? -1 : 1));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, sorted(member)]));
}

/** Returns what differs, or undefined. */
export function difference(etcd, quorate, isSorted) {
  const [one, other] = [etcd, quorate].map(({ status, headers, body, ended }) => {
    // Go sends long responses in chunks. The length depends on the digits of times.
    const { 'content-length': _, 'transfer-encoding': __, ...others } = headers;
    return JSON.stringify({ status, headers: others, body: masked(body, isSorted), ended });
  });
  if (one === other) return undefined;
  const at = [...one].findIndex((char, place) => char !== other[place]);
  const around = (text) => text.slice(Math.max(0, at - 100), at + 200);
  return `\n    etcd:    ${around(one)}\n    Quorate: ${around(other)}`;
}
