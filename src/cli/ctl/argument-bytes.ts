/**
 * Recovers the raw bytes of command-line arguments. Keys and values may be binary, but Node replaces invalid UTF-8 with
 * U+FFFD, so such arguments are reread from `/proc/self/cmdline`.
 */
import { readFileSync } from 'node:fs';
import { type Bytes, concatBytes, plainBytes, text, utf8 } from '../../base/bytes.js';
import { badArguments } from './failure.js';

const replacementChar = '\ufffd';
/** `unquote` represents the raw bytes 0x80 to 0xFF as U+DC80 to U+DCFF. The flag `u` keeps surrogate pairs intact. */
const escapedByte = /([\udc80-\udcff])/u;
let unusedArgs: Bytes[] | undefined;

/** Returns an argument's raw bytes. Call it once per argument, in order, because decoding is ambiguous. */
export function argumentBytes(word: string): Bytes {
  if (escapedByte.test(word)) return concatBytes(word.split(escapedByte).map(unescapedBytes));
  if (!word.includes(replacementChar)) return utf8(word);
  unusedArgs ??= readCmdline();
  const at = unusedArgs.findIndex((bytes) => text(bytes) === word);
  // There is no match if the word came from a transaction on standard input.
  return at < 0 ? utf8(word) : (unusedArgs.splice(at, 1)[0] as Bytes);
}

const unescapedBytes = (part: string): Bytes =>
  escapedByte.test(part) ? Uint8Array.of(part.charCodeAt(0) & 0xff) : utf8(part);

function readCmdline(): Bytes[] {
  try {
    const line = readFileSync('/proc/self/cmdline', 'latin1');
    return line.split('\0').map((word) => plainBytes(Buffer.from(word, 'latin1')));
  } catch {
    throw badArguments('non-UTF-8 arguments are supported only on Linux. Use standard input instead.');
  }
}
