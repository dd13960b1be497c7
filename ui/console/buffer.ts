/** The part of Node's `Buffer` that the commands use. Anything else throws, instead of giving other results than Node. */
import { compareBytes, concatBytes } from '../../src/base/bytes';
import { binaryStringOf, bytesOf, toBase64 } from '../api/bytes';

type Codecs<From, To> = Readonly<Record<string, (from: From) => To>>;

const encoders: Codecs<string, Uint8Array> = {
  utf8: bytesOf,
  latin1: (text) => Uint8Array.from(text.split(''), (char) => char.charCodeAt(0)),
};

const decoders: Codecs<Uint8Array, string> = {
  utf8: (bytes) => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes),
  latin1: binaryStringOf,
  base64: toBase64,
  hex: (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(''),
};

function codecIn<From, To>(codecs: Codecs<From, To>, encoding: string): (from: From) => To {
  const codec = codecs[encoding];
  if (codec === undefined) throw new TypeError(`the console's Buffer lacks the encoding ${encoding}`);
  return codec;
}

/** Node's versions of these take other arguments than a `Uint8Array`'s, or share their memory. */
const unlikeNode = ['fill', 'includes', 'indexOf', 'lastIndexOf', 'slice'];

class BrowserBuffer extends Uint8Array<ArrayBufferLike> {
  override toString(encoding = 'utf8', start = 0, end = this.length): string {
    return codecIn(decoders, encoding)(this.subarray(start, end));
  }
}

for (const name of unlikeNode)
  Object.defineProperty(BrowserBuffer.prototype, name, {
    value() {
      throw new TypeError(`the console's Buffer lacks ${name}`);
    },
  });

const viewOf = ({ buffer, byteOffset, length }: Uint8Array) => new BrowserBuffer(buffer, byteOffset, length);

function from(content: string | Uint8Array | ArrayBufferLike, second?: string | number, length?: number) {
  if (typeof content === 'string') return viewOf(codecIn(encoders, String(second ?? 'utf8'))(content));
  if (content instanceof Uint8Array) return viewOf(new Uint8Array(content));
  return viewOf(new Uint8Array(content, Number(second ?? 0), length));
}

export const Buffer = {
  from,
  concat: (parts: readonly Uint8Array[]) => from(concatBytes(parts)),
  compare: (a: Uint8Array, b: Uint8Array) => Math.sign(compareBytes(a, b)),
  byteLength: (text: string, encoding?: string) => from(text, encoding).length,
};
