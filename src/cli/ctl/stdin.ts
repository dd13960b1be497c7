/** Reads standard input, either all at once or line by line. */

import { decoderFor, decodeTextFile } from '../../base/text/text-file.js';
import { invalidInput } from './failure.js';

/** How long to wait for the end of an input that is complete. Some callers never close it. */
const endWaitMs = 3000;

let input: AsyncIterator<Buffer> | undefined;
let unread: Buffer = Buffer.alloc(0);
let lineNumber = 0;
let beforeFirstRead = async (): Promise<unknown> => undefined;

/** Runs `callback` before the first read from a terminal, because a password prompt no longer works after that. */
export function promptBeforeTyping(callback: () => Promise<unknown>): void {
  beforeFirstRead = callback;
}

export const hasReadInput = (): boolean => input !== undefined;

/** Returns the next chunk, or undefined at the end of the input. */
async function nextChunk(): Promise<Buffer | undefined> {
  if (input === undefined && process.stdin.isTTY) await beforeFirstRead();
  input ??= process.stdin[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  const { value, done } = await input.next();
  return done ? undefined : value;
}

export const readInput = async (): Promise<Buffer> => Buffer.concat(await readChunks());

export async function readChunks(): Promise<Buffer[]> {
  const chunks = unread.length > 0 ? [unread] : [];
  for (let chunk = await nextChunk(); chunk !== undefined; chunk = await nextChunk()) chunks.push(chunk);
  return chunks;
}

/** Returns the next line, including its line break if it has one. Returns an empty string at the end of the input. */
export async function readLine(): Promise<string> {
  lineNumber++;
  for (;;) {
    // UTF-16 comes from a file, never from a terminal, so it can be read to the end and converted in one go.
    if (lineNumber === 1 && decoderFor(unread).encoding !== 'utf-8') unread = Buffer.from(decode(await readInput()));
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

/** The number of the line that `readLine` returned last. */
export const lastLineNumber = (): number => lineNumber;

/** Throws if more than blank lines follow `what`, the last thing that a command reads. A terminal has no end to check. */
export async function requireEndOfInput(what: string): Promise<void> {
  if (input === undefined || process.stdin.isTTY) return;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const silence = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, endWaitMs, '');
  });
  try {
    let line: string;
    // A line that has begun counts, even if its end never arrives.
    do line = (await Promise.race([readLine(), silence])) || unread.toString();
    while (line.trim() === '' && line.endsWith('\n'));
    if (line.trim() !== '') throw invalidInput(`standard input: line ${lineNumber}: text follows ${what}`);
  } finally {
    clearTimeout(timer);
  }
}

function decode(bytes: Uint8Array): string {
  const text = decodeTextFile(bytes, lineNumber);
  if (!text.ok) throw invalidInput(`standard input: ${text.why}`);
  return text.value;
}

/** Closes standard input, which would otherwise keep the process alive. */
export function closeInput(): void {
  if (input !== undefined) process.stdin.destroy();
}
