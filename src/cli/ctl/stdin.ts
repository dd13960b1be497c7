/** Reads standard input, either all at once or line by line. */

import { encodingOf, savedText } from '../../base/saved-text.js';
import { invalidInput } from './failure.js';

let input: AsyncIterator<Buffer> | undefined;
let unread: Buffer = Buffer.alloc(0);
let lineNumber = 0;

/** Returns the next chunk, or undefined at the end of the input. */
async function nextChunk(): Promise<Buffer | undefined> {
  input ??= process.stdin[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  const { value, done } = await input.next();
  return done ? undefined : value;
}

export async function readInput(): Promise<Buffer> {
  const chunks: Buffer[] = [unread];
  for (let chunk = await nextChunk(); chunk !== undefined; chunk = await nextChunk()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** Returns the next line, including its line break if it has one. Returns an empty string at the end of the input. */
export async function readLine(): Promise<string> {
  lineNumber++;
  for (;;) {
    // UTF-16 comes from a file, never from a terminal, so it can be read to the end and converted in one go.
    if (lineNumber === 1 && encodingOf(unread) !== 'utf-8') unread = Buffer.from(decode(await readInput()));
    const end = unread.indexOf('\n') + 1;
    const chunk = end > 0 ? undefined : await nextChunk();
    if (chunk === undefined) {
      const line = end > 0 ? unread.subarray(0, end) : unread;
      unread = unread.subarray(line.length);
      return decode(line);
    }
    unread = Buffer.concat([unread, chunk]);
  }
}

function decode(bytes: Uint8Array): string {
  const text = savedText(bytes, lineNumber);
  if (!text.ok) throw invalidInput(`standard input: ${text.why}`);
  return text.value;
}

/** Closes standard input, which would otherwise keep the process alive. */
export function closeInput(): void {
  if (input !== undefined) process.stdin.destroy();
}
