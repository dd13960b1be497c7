/** The browser's replacement for `src/cli/ctl/stdin.ts`: a command's standard input is its here-document. */
import { invalidInput } from '../../src/cli/ctl/failure';
import { bytesOf } from '../api/bytes';

let lines: string[] | undefined;
let lineNumber = 0;

export function setInput(text: string | undefined): void {
  lines = text?.split(/(?<=\n)/);
  lineNumber = 0;
}

function unread(): string[] {
  if (lines !== undefined) return lines;
  throw invalidInput(
    'this command reads standard input: end its line with <<EOF, add the input, and then a line with EOF. Shift+Enter starts a line',
  );
}

export const hasReadInput = (): boolean => lineNumber > 0;
export const lastLineNumber = (): number => lineNumber;
export const readInput = async (): Promise<Uint8Array> => bytesOf(unread().splice(0).join(''));
export const readChunks = async (): Promise<Uint8Array[]> => [await readInput()];

export async function readLine(): Promise<string> {
  lineNumber++;
  return unread().shift() ?? '';
}

export async function requireEndOfInput(what: string): Promise<void> {
  if (lines?.some((line) => line.trim() !== '')) throw invalidInput(`standard input: text follows ${what}`);
}

export function promptBeforeTyping(): void {}
export function closeInput(): void {}
