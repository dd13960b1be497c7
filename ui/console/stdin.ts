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

/** Throws at once if there is no input, so that a command does not first ask for a password that nobody can type. */
export function readLine(): Promise<string> {
  const line = unread().shift() ?? '';
  lineNumber++;
  return Promise.resolve(line);
}

export async function requireEndOfInput(what: string): Promise<void> {
  const at = lines?.findIndex((line) => line.trim() !== '') ?? -1;
  if (hasReadInput() && at >= 0)
    throw invalidInput(`standard input: line ${lineNumber + at + 1}: text follows ${what}`);
}

/** A here-document is no terminal, and needs no closing. */
export function promptBeforeTyping(): void {}
export function closeInput(): void {}
