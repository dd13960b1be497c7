/** Output that may mix strings with binary keys and values. */
import { type Bytes, utf8, utf8Into } from '../../base/bytes.js';

export type Text = string | Bytes | readonly Text[];

const chunkBytes = 256 << 10;
/** The most UTF-8 bytes that one UTF-16 code unit takes. */
const charBytesMax = 3;
const chunk = new Uint8Array(chunkBytes);

/** Passes the bytes of a text to `write`, which may keep them. Short parts are joined, up to the size of a chunk. */
export function writeText(text: Text, write: (bytes: Uint8Array) => void): void {
  let end = 0;
  const flush = () => {
    if (end > 0) write(chunk.slice(0, end));
    end = 0;
  };
  const add = (part: Text): void => {
    if (typeof part !== 'string' && !(part instanceof Uint8Array)) return part.forEach(add);
    const bytesMax = typeof part === 'string' ? charBytesMax * part.length : part.length;
    if (end + bytesMax > chunkBytes) flush();
    if (bytesMax > chunkBytes) write(typeof part === 'string' ? utf8(part) : part);
    else if (part === '\n') chunk[end++] = 0x0a;
    else if (typeof part === 'string') end += utf8Into(part, chunk.subarray(end));
    else {
      chunk.set(part, end);
      end += part.length;
    }
  };
  add(text);
  flush();
}
