/**
 * Reads the JSON that people write and edit. Unlike `JSON.parse` alone, it rejects a repeated field, of which only the
 * last would count. Errors name the line, and quote no value, because a file may hold a password.
 */
import { lineAt } from './text-file.js';

export class InvalidJson extends Error {
  constructor(
    readonly line: number,
    readonly reason: string,
    /** Where the syntax is wrong. Undefined for a repeated field. */
    readonly offset?: number,
  ) {
    super(`line ${line}: ${reason}`);
  }
}

/** Throws `InvalidJson`. */
export function readJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    const { message } = cause as SyntaxError;
    const reason = message.replace(/^(Unexpected token).*|( in JSON)? at position.*|".*/s, '$1') || 'Unexpected token';
    const offset = errorOffset(text, message);
    throw new InvalidJson(lineAt(text, offset), `it is not valid JSON: ${reason}`, offset);
  }
  rejectRepeatedFields(text);
  return value;
}

function errorOffset(text: string, message: string): number {
  const position = / at position (\d+)( \(.*\))?$/.exec(message)?.[1];
  if (position !== undefined) return Number(position);
  // An unexpected token is reported without a position. It ends the shortest prefix that has one.
  let [low, high] = [0, text.trimEnd().length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (hasUnexpectedToken(text.slice(0, middle + 1))) high = middle;
    else low = middle + 1;
  }
  return low;
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (cause) {
    return (cause as SyntaxError).message.startsWith('Unexpected token');
  }
}

/** `text` must be valid JSON, in which the string before each colon is the name of a field. */
function rejectRepeatedFields(text: string): void {
  const objects: Set<string>[] = [];
  let [start, end] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '{') objects.push(new Set());
    else if (char === '}') objects.pop();
    else if (char === '"') {
      start = at;
      at = endOfString(text, at);
      end = at + 1;
    } else if (char === ':') {
      const [name, names] = [JSON.parse(text.slice(start, end)) as string, objects.at(-1)];
      if (names?.has(name)) throw new InvalidJson(lineAt(text, start), `the field ${JSON.stringify(name)} is repeated`);
      names?.add(name);
    }
  }
}

/** The field names and list positions that lead to a value. */
export type JsonPath = readonly (string | number)[];

/** Returns the line of the value at `path` in valid JSON, or of its nearest ancestor if it is missing. */
export function lineOfPath(text: string, path: JsonPath): number {
  const current: (string | number)[] = [];
  let [found, depth] = [text.search(/\S/), 0];
  let expectsItem = false;
  for (let at = 0; at < text.length; at++) {
    const [start, char = ''] = [at, text[at]];
    if (/\s/.test(char)) continue;
    if (char === '"') at = endOfString(text, at);
    if (expectsItem && char !== ']' && char !== '}') {
      const last = current.pop();
      current.push(typeof last === 'number' ? last + 1 : (JSON.parse(text.slice(start, at + 1)) as string));
      if (current.length > depth && current.every((step, i) => step === path[i]))
        [found, depth] = [start, current.length];
    }
    expectsItem = '[{,'.includes(char);
    if (char === '[' || char === '{') current.push(char === '[' ? -1 : '');
    else if (char === ']' || char === '}') current.pop();
  }
  return lineAt(text, found);
}

/** Returns the position of the closing quote, or the end of the text if there is none. */
export function endOfString(text: string, opening: number): number {
  let at = opening + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}
