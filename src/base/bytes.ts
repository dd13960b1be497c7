/** Byte arrays: comparison, concatenation and conversion from and to text. */

/**
 * Any byte array except Node's `Buffer`, whose `slice` shares the memory instead of copying it. The compiler therefore
 * rejects a buffer wherever the core expects bytes. `plainBytes` converts one.
 */
export interface Bytes extends Uint8Array {
  readonly readUInt8?: undefined;
}

export const noBytes: Bytes = new Uint8Array(0);

/** The same memory as a plain byte array. */
export function plainBytes({ buffer, byteOffset, length }: Uint8Array): Bytes {
  return new Uint8Array(buffer, byteOffset, length);
}

/** Compares lexicographically, so a prefix sorts first. The result's sign is as `Array.sort` expects. */
export function compareBytes(a: Bytes, b: Bytes): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Bytes, b: Bytes): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

export function startsWith(key: Bytes, prefix: Bytes): boolean {
  if (key.length < prefix.length) return false;
  for (let i = prefix.length - 1; i >= 0; i--) if (key[i] !== prefix[i]) return false;
  return true;
}

export function concatBytes(parts: readonly Bytes[]): Bytes {
  let length = 0;
  for (const part of parts) length += part.length;
  const joined = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

/** Encodes an unsigned integer in 8 big-endian bytes, so that the bytes sort like the numbers. */
export function uint64Bytes(value: number): Bytes {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}

/** Decodes what `uint64Bytes` encodes. */
export function uint64Of({ buffer, byteOffset, length }: Bytes): number {
  return Number(new DataView(buffer, byteOffset, length).getBigUint64(0));
}

const encoder = new TextEncoder();
// A byte-order mark is ordinary text: a name that begins with one is a different name.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function utf8(text: string): Bytes {
  return encoder.encode(text);
}

/** Encodes a text at the start of `target`, which must be large enough. Returns the number of bytes. */
export function utf8Into(text: string, target: Bytes): number {
  return encoder.encodeInto(text, target).written;
}

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export function text(bytes: Bytes): string {
  return decoder.decode(bytes);
}

/** Big-endian. */
export function readUint32(bytes: Bytes, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  );
}

/** Writes big-endian. Avoids `DataView`, for which V8 must first move a new, short array off the heap. */
export function writeUint32(into: Bytes, at: number, value: number): void {
  into[at] = value >>> 24;
  into[at + 1] = value >>> 16;
  into[at + 2] = value >>> 8;
  into[at + 3] = value;
}

/**
 * Joins two 32-bit halves. Skips the multiplication if `high` is 0, because V8 would make the result a float, along
 * with every offset and revision derived from it.
 */
export const joinHalves = (low: number, high: number): number => (high === 0 ? low : high * 0x1_0000_0000 + low);

/** Writes a safe integer, big-endian. */
export function writeUint64(into: Bytes, at: number, value: number): void {
  writeUint32(into, at, Math.floor(value / 0x1_0000_0000));
  writeUint32(into, at + 4, value >>> 0);
}

/** Copies a typed array into a longer one, which it returns. */
export function growInto<T extends Int32Array | Uint32Array | Float64Array>(from: T, into: T): T {
  into.set(from);
  return into;
}
