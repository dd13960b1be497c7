/**
 * SHA-256 (FIPS 180-4) over data that arrives in pieces. `disk/sha256.ts` has a native version with the same interface,
 * which is ten times as fast.
 */
import type { Bytes } from './bytes.js';

export interface Digest {
  update(bytes: Bytes): void;
  /** Returns 32 bytes. No call may follow. */
  digest(): Bytes;
}

const blockBytes = 64;
const lengthBytes = 8;
const roundConstants = Uint32Array.from(primes(64), (prime) => fraction(Math.cbrt(prime)));

export class Sha256 implements Digest {
  readonly #state = Uint32Array.from(primes(8), (prime) => fraction(Math.sqrt(prime)));
  readonly #block = new Uint8Array(blockBytes);
  readonly #words = new Uint32Array(64);
  #length = 0;

  update(bytes: Bytes): void {
    let at = 0;
    for (let used = this.#length % blockBytes; at < bytes.length; used = 0) {
      const taken = Math.min(blockBytes - used, bytes.length - at);
      this.#block.set(bytes.subarray(at, at + taken), used);
      at += taken;
      if (used + taken === blockBytes) this.#mix();
    }
    this.#length += bytes.length;
  }

  digest(): Bytes {
    const bits = BigInt(this.#length) * 8n;
    const used = this.#length % blockBytes;
    const padding = new Uint8Array((used + 1 + lengthBytes <= blockBytes ? blockBytes : 2 * blockBytes) - used);
    padding[0] = 0x80;
    new DataView(padding.buffer).setBigUint64(padding.length - lengthBytes, bits);
    this.update(padding);
    const digest = new Uint8Array(32);
    const view = new DataView(digest.buffer);
    for (const [i, word] of this.#state.entries()) view.setUint32(i * 4, word);
    return digest;
  }

  #mix(): void {
    const words = this.#words;
    const block = this.#block;
    const w = (i: number) => words[i] as number;
    for (let i = 0; i < 16; i++) {
      const at = i * 4;
      words[i] =
        ((block[at] as number) << 24) |
        ((block[at + 1] as number) << 16) |
        ((block[at + 2] as number) << 8) |
        (block[at + 3] as number);
    }
    for (let i = 16; i < 64; i++) {
      const [a, b] = [w(i - 15), w(i - 2)];
      const s0 = rotate(a, 7) ^ rotate(a, 18) ^ (a >>> 3);
      const s1 = rotate(b, 17) ^ rotate(b, 19) ^ (b >>> 10);
      words[i] = w(i - 16) + s0 + w(i - 7) + s1;
    }
    const state = this.#state;
    let [a, b, c, d] = [state[0] as number, state[1] as number, state[2] as number, state[3] as number];
    let [e, f, g, h] = [state[4] as number, state[5] as number, state[6] as number, state[7] as number];
    for (let i = 0; i < 64; i++) {
      const s1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25);
      const first = (h + s1 + ((e & f) ^ (~e & g)) + (roundConstants[i] as number) + w(i)) | 0;
      const s0 = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22);
      const second = (s0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
      h = g;
      g = f;
      f = e;
      e = (d + first) | 0;
      d = c;
      c = b;
      b = a;
      a = (first + second) | 0;
    }
    for (const [i, value] of [a, b, c, d, e, f, g, h].entries()) state[i] = (state[i] as number) + value;
  }
}

const rotate = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits));

/** Returns the first 32 bits after the binary point. */
function fraction(value: number): number {
  return Math.floor((value - Math.floor(value)) * 0x1_0000_0000);
}

function primes(count: number): number[] {
  const found: number[] = [];
  for (let n = 2; found.length < count; n++) if (found.every((prime) => n % prime !== 0)) found.push(n);
  return found;
}
