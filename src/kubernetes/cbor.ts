/**
 * Decodes CBOR (RFC 8949) as kube-apiserver writes custom resources with the feature gate `CBORServingAndStorage`. It writes
 * strings as byte strings, marks real bytes with a tag, and uses no items of indefinite length.
 */
import { tryDecodeUtf8 } from '../base/text/go-text.js';
import { base64Of, depthMax, integerOf, MalformedError, type Tree } from './tree.js';

const major = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6 } as const;
const base64Tag = 22n;
const simple: Readonly<Record<number, Tree>> = { 20: false, 21: true, 22: null, 23: null };

/** Decodes one CBOR item. Throws `MalformedError` on invalid input. */
export function decodeCbor(bytes: Uint8Array): Tree {
  let at = 0;
  /** Rejects a count larger than the remaining input, because each item takes at least one byte. */
  const checkedCount = (count: bigint) => {
    if (count > bytes.length - at) throw new MalformedError('it ends in the middle of an item');
    return Number(count);
  };
  const take = (length: bigint) => {
    const start = at;
    at += checkedCount(length);
    return bytes.subarray(start, at);
  };
  const item = (depth: number, tag?: bigint): Tree => {
    if (depth > depthMax) throw new MalformedError('it is nested too deeply');
    const [head = 0] = take(1n);
    const info = head & 31;
    if (info > 27) throw new MalformedError('an item has no definite length');
    const extra = take(info < 24 ? 0n : 1n << BigInt(info - 24));
    const argument = info < 24 ? BigInt(info) : extra.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    const repeat = <T>(read: () => T) => Array.from({ length: checkedCount(argument) }, read);
    switch (head >> 5) {
      case major.unsigned:
        return integerOf(argument);
      case major.negative:
        return integerOf(-1n - argument);
      case major.bytes:
      case major.text: {
        const content = take(argument);
        return (tag === base64Tag ? undefined : tryDecodeUtf8(content)) ?? base64Of(content);
      }
      case major.array:
        return repeat(() => item(depth + 1));
      case major.map:
        return Object.fromEntries(repeat(() => [nameOf(item(depth + 1)), item(depth + 1)]));
      case major.tag:
        return item(depth + 1, argument);
      default:
        return extra.length < 2 ? (simple[info] ?? null) : floatOf(extra);
    }
  };
  const tree = item(0);
  if (at < bytes.length) throw new MalformedError('something follows its end');
  return tree;
}

function nameOf(key: Tree): string {
  if (typeof key !== 'string') throw new MalformedError('a name is no string');
  return key;
}

function floatOf({ buffer, byteOffset, length }: Uint8Array): number {
  const view = new DataView(buffer, byteOffset, length);
  if (length > 2) return length === 4 ? view.getFloat32(0) : view.getFloat64(0);
  const half = view.getUint16(0);
  const [exponent, fraction] = [(half >> 10) & 31, half & 1023];
  const size =
    exponent === 0 ? fraction * 2 ** -24 : exponent === 31 ? Number.NaN : (1024 + fraction) * 2 ** (exponent - 25);
  return half >> 15 ? -size : size;
}
