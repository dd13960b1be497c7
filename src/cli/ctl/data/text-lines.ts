/** Streams the lines of a UTF-8 or UTF-16 file. This is the counterpart of `decodeTextFile` for files of any size. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { tryDecodeUtf8 } from '../../../base/text/go-text.js';
import { decoderFor } from '../../../base/text/text-file.js';
import { invalidInput } from '../failure.js';

type Decoder = ReturnType<typeof decoderFor>;

const utf16MarkBytes = 2;

/** Yields undefined for a line of invalid UTF-8, which Node's own decoding would replace silently. */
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

/** Converts UTF-16 to UTF-8, and throws if it is invalid. UTF-8 passes unchecked, so that its errors get a line number. */
async function* toUtf8(input: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let decoder: Decoder | undefined;
  let head = Buffer.alloc(0);
  for await (const chunk of input) {
    if (decoder !== undefined) {
      yield converted(decoder, chunk, { stream: true });
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (head.length < utf16MarkBytes) continue;
    decoder = decoderFor(head);
    yield converted(decoder, head, { stream: true });
  }
  yield decoder === undefined ? head : converted(decoder, Buffer.alloc(0), { stream: false });
}

function converted(decoder: Decoder, bytes: Uint8Array, options: { stream: boolean }): Uint8Array {
  try {
    return decoder.encoding === 'utf-8' ? bytes : Buffer.from(decoder.decode(bytes, options));
  } catch {
    throw invalidInput(`the input is invalid ${decoder.encoding.toUpperCase()}; save the file as UTF-8`);
  }
}
