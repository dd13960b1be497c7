/** Streams the lines of a UTF-8 or UTF-16 file. This is the counterpart of `decodeTextFile` for files of any size. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { tryDecodeUtf8 } from '../../../base/text/go-text.js';
import { encodingOf } from '../../../base/text/text-file.js';

/** Yields undefined for a line with invalid bytes, which Node's own decoding would replace silently. */
export async function* textLines(input: Readable): AsyncIterable<string | undefined> {
  const bytes = Readable.from(toUtf8(input), { objectMode: false, encoding: 'latin1' });
  try {
    for await (const rawLine of createInterface({ input: bytes, crlfDelay: Number.POSITIVE_INFINITY }))
      yield tryDecodeUtf8(Buffer.from(rawLine, 'latin1'));
  } finally {
    bytes.destroy();
    // Input that is still open would keep the process alive.
    input.destroy();
  }
}

/** A byte that never occurs in UTF-8, used to mark invalid input. */
const invalid = Uint8Array.of(0xff);
const loneSurrogate = /\p{Cs}/u;

async function* toUtf8(input: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let encoding: ReturnType<typeof encodingOf> | undefined;
  let rest = Buffer.alloc(0);
  for await (const chunk of input) {
    if (encoding === 'utf-8') {
      yield chunk;
      continue;
    }
    rest = Buffer.concat([rest, chunk]);
    if (rest.length < 2) continue;
    encoding ??= encodingOf(rest);
    const { bytes, used } = encoding === 'utf-8' ? { bytes: rest, used: rest.length } : fromUtf16(rest, encoding);
    rest = rest.subarray(used);
    yield bytes;
  }
  if (rest.length > 0) yield encoding === undefined ? rest : invalid;
}

/** Converts UTF-16 to UTF-8, leaving an incomplete last character for the next chunk. */
function fromUtf16(input: Buffer, encoding: 'utf-16le' | 'utf-16be') {
  const units = Buffer.from(input.subarray(0, input.length & ~1));
  const text = (encoding === 'utf-16be' ? units.swap16() : units).toString('utf16le').replace(/[\ud800-\udbff]$/, '');
  const parts = text.split(loneSurrogate).flatMap((part) => [invalid, Buffer.from(part)]);
  return { bytes: Buffer.concat(parts.slice(1)), used: 2 * text.length };
}
