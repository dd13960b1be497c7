/**
 * Parses a regular expression for keys. The syntax is a subset of Go's, except that `\x80` to `\xff` match bytes, so
 * that binary keys can be searched. Anything else is rejected.
 *
 *     .  [a-z]  [^/]  [[:alpha:]]          a character; `.` is any but a line feed
 *     \d  \w  \s  \D  \W  \S  \n  \xff     a digit, a word character, a space; their negations; one byte
 *     *  +  ?  {2}  {2,}  {2,5}            repetition; a `?` after these does not change which keys are found
 *     a|b  (ab)  (?:ab)  ^  $              alternation, a group, the beginning and the end of the key
 */
import { type Bytes, utf8 } from '../../../base/bytes.js';
import { complementOf, encodingsOf, invalidByteOffset, type Range, symbolCount } from './runes.js';

/** 1 for each symbol in the set. */
export type ByteSet = Uint8Array;

export type Node =
  | { readonly kind: 'bytes'; readonly set: ByteSet }
  | { readonly kind: 'row' | 'either'; readonly parts: readonly Node[] }
  | { readonly kind: 'repeat'; readonly part: Node; readonly min: number; readonly max: number }
  | { readonly kind: 'start' | 'end' };

export type ParseResult = { readonly ok: true; readonly node: Node } | { readonly ok: false; readonly error: string };

const concat = (parts: readonly Node[]): Node => ({ kind: 'row', parts });
const either = (parts: readonly Node[]): Node => ({ kind: 'either', parts });

function symbols(ranges: readonly Range[]): Node {
  const set = new Uint8Array(symbolCount);
  for (const [first, last] of ranges) set.fill(1, first, last + 1);
  return { kind: 'bytes', set };
}

/** The symbols for a range of non-ASCII bytes, both stray and within a character. */
const symbolsOfBytes = (bytes: Range): Range[] => [bytes, [bytes[0] + invalidByteOffset, bytes[1] + invalidByteOffset]];
const invalidBytes: Range = [0x80 + invalidByteOffset, symbolCount - 1];

export const literal = (text: Bytes): Node =>
  concat(Array.from(text, (byte) => symbols(byte < 0x80 ? [[byte, byte]] : symbolsOfBytes([byte, byte]))));

/** A character class, written as an escape or in brackets. */
interface CharClass {
  readonly codePoints: readonly Range[];
  /** Ranges of raw non-ASCII bytes, as symbols (see `runes.ts`). */
  readonly bytes: readonly Range[];
}

const negated = (codePoints: readonly Range[]): CharClass => ({
  codePoints: complementOf(codePoints),
  bytes: [invalidBytes],
});

function nodeOf({ codePoints, bytes }: CharClass): Node {
  const encodings = codePoints.flatMap(encodingsOf);
  const single = symbols([...encodings.filter(({ length }) => length === 1).flat(), ...bytes]);
  const multiByte = encodings
    .filter(({ length }) => length > 1)
    .map((each) => concat(each.map((one) => symbols([one]))));
  // Stray bytes have their own symbols, so "any non-ASCII character" need not list the valid encodings.
  const isAnyMultiByte = codePoints.some(([first, last]) => first <= 0x80 && last === 0x10ffff);
  return multiByte.length === 0 ? single : either([single, ...(isAnyMultiByte ? anyMultiByte : multiByte)]);
}

const continuationByte = symbols([[0x80, 0xbf]]);
const anyMultiByte = [
  concat([symbols([[0xc0, 0xdf]]), continuationByte]),
  concat([symbols([[0xe0, 0xef]]), continuationByte, continuationByte]),
  concat([symbols([[0xf0, 0xff]]), continuationByte, continuationByte, continuationByte]),
];

/** Reads each pair of characters as the bounds of a range. */
const rangesIn = (bounds: string): Range[] =>
  Array.from({ length: bounds.length / 2 }, (_, i) => [bounds.charCodeAt(2 * i), bounds.charCodeAt(2 * i + 1)]);

const shortClasses = new Map(Object.entries({ d: '09', w: '09AZ__az', s: '\t\n\f\r  ' }));
const namedClasses = new Map(
  Object.entries({
    alnum: '09AZaz',
    alpha: 'AZaz',
    ascii: '\x00\x7f',
    blank: '\t\t  ',
    cntrl: '\x00\x1f\x7f\x7f',
    digit: '09',
    graph: '!~',
    lower: 'az',
    print: ' ~',
    punct: '!/:@[`{~',
    space: '\t\r  ',
    upper: 'AZ',
    word: '09AZ__az',
    xdigit: '09AFaf',
  }),
);
const controls = new Map(Object.entries({ t: 0x09, n: 0x0a, v: 0x0b, f: 0x0c, r: 0x0d, 0: 0 }));

function classOf(bounds: string, isNegated: boolean): CharClass {
  return isNegated ? negated(rangesIn(bounds)) : { codePoints: rangesIn(bounds), bytes: [] };
}

/** A character or a non-ASCII byte. Either can be a bound of a range. */
interface CharOrByte {
  readonly code: number;
  readonly isByte: boolean;
}

const charOf = (char: string): CharOrByte => ({ code: char.codePointAt(0) ?? 0, isByte: false });

/** Groups are parsed recursively, so their depth must be limited. */
const groupDepthMax = 100;
/**
 * The length limit of a pattern. Parsing takes one turn, and a pattern that fills a URL would stall the member for half
 * a second.
 */
const charactersMax = 4096;
/** The highest repeat count, as in Go. */
const countMax = 1000;

/** A syntax error. It never escapes this file. */
class ParseError extends Error {}

export function parsePattern(text: string): ParseResult {
  try {
    const reader = new PatternReader(text);
    return { ok: true, node: reader.parse() };
  } catch (cause) {
    if (cause instanceof ParseError) return { ok: false, error: cause.message };
    throw cause;
  }
}

class PatternReader {
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  parse(): Node {
    const node = this.#alternatives();
    if (this.#peek() !== undefined) throw new ParseError('unmatched )');
    return node;
  }

  #peek = (): string | undefined => this.#text[this.#at];

  #accept(char: string): boolean {
    if (this.#peek() !== char) return false;
    this.#at++;
    return true;
  }

  /** Consumes the match of a sticky expression at the current position. */
  #acceptMatch(expression: RegExp): RegExpExecArray | undefined {
    expression.lastIndex = this.#at;
    const found = expression.exec(this.#text) ?? undefined;
    this.#at += found?.[0].length ?? 0;
    return found;
  }

  #take(expected: string): string {
    if (this.#at > charactersMax) throw new ParseError('it is too long');
    const char = this.#acceptMatch(/./suy)?.[0];
    if (char === undefined) throw new ParseError(`it ends unexpectedly: expected ${expected}`);
    return char;
  }

  #alternatives(): Node {
    const parts = [this.#concat()];
    while (this.#accept('|')) parts.push(this.#concat());
    return parts.length === 1 ? (parts[0] as Node) : either(parts);
  }

  #concat(): Node {
    const parts: Node[] = [];
    for (let next = this.#peek(); next !== undefined && next !== '|' && next !== ')'; next = this.#peek()) {
      const start = this.#at;
      if (this.#quantifier() !== undefined)
        throw new ParseError(`there is nothing before ${this.#text.slice(start, this.#at)} to repeat`);
      const part = this.#atom();
      const count = this.#quantifier();
      parts.push(count === undefined ? part : { kind: 'repeat', part, ...count });
    }
    return concat(parts);
  }

  #atom(): Node {
    const char = this.#take('a letter');
    switch (char) {
      case '(':
        return this.#group();
      case '[':
        return nodeOf(this.#bracketClass());
      case '.':
        return nodeOf(classOf('\n\n', true));
      case '^':
        return { kind: 'start' };
      case '$':
        return { kind: 'end' };
      case '\\': {
        const escaped = this.#escaped();
        return nodeOf('code' in escaped ? rangeOf(escaped, escaped, '') : escaped);
      }
      default:
        return literal(utf8(char));
    }
  }

  #group(): Node {
    if (this.#accept('?') && !this.#accept(':')) throw new ParseError('(? is only supported as (?:');
    if (++this.#depth > groupDepthMax) throw new ParseError(`it has more than ${groupDepthMax} nested groups`);
    const inside = this.#alternatives();
    if (!this.#accept(')')) throw new ParseError('unmatched (');
    this.#depth--;
    return inside;
  }

  #escaped(): CharOrByte | CharClass {
    const char = this.#take('a letter after \\');
    const bounds = shortClasses.get(char.toLowerCase());
    if (bounds !== undefined) return classOf(bounds, !shortClasses.has(char));
    if (char === 'x') {
      const hex = this.#take('a hexadecimal digit') + this.#take('a hexadecimal digit');
      if (!/^[\da-f]{2}$/i.test(hex)) throw new ParseError(`\\x${hex} is not a byte`);
      const code = Number.parseInt(hex, 16);
      return { code, isByte: code >= 0x80 };
    }
    const octal = char === '0' ? this.#acceptMatch(/[0-7]{1,2}/y)?.[0] : undefined;
    const code = octal === undefined ? controls.get(char) : Number.parseInt(octal, 8);
    if (code !== undefined) return { code, isByte: false };
    if (/[a-z\d]/i.test(char)) throw new ParseError(`\\${char} is not a supported escape`);
    return charOf(char);
  }

  /** Parses a bracketed class, such as `[a-z_]` or `[^/]`. */
  #bracketClass(): CharClass {
    const isNegated = this.#accept('^');
    const parts = [this.#classItem()];
    while (!this.#accept(']')) parts.push(this.#classItem());
    const [codePoints, bytes] = [parts.flatMap((part) => part.codePoints), parts.flatMap((part) => part.bytes)];
    if (!isNegated) return { codePoints, bytes };
    if (bytes.length === 0) return negated(codePoints);
    const others = complementOf(codePoints);
    if (bytes.every((range) => range === invalidBytes)) return { codePoints: others, bytes: [] };
    // A class that contains raw bytes matches single bytes only.
    if (codePoints.some(([, last]) => last >= 0x80))
      throw new ParseError('[^ ] cannot have both bytes and non-ASCII characters');
    const otherAscii = others.map(([first, last]): Range => [first, Math.min(last, 0x7f)]);
    const otherBytes = complementOf([[0, 0x7f], ...bytes, [symbolCount, 0x10ffff]]);
    return { codePoints: otherAscii, bytes: otherBytes };
  }

  /** Parses one character, range or class inside brackets. */
  #classItem(): CharClass {
    const start = this.#at;
    const [all, not, name = ''] = this.#acceptMatch(/\[:(\^?)(.*?):\]/sy) ?? [];
    if (all !== undefined) {
      const bounds = namedClasses.get(name);
      if (bounds === undefined) throw new ParseError(`${all} is not a supported character class`);
      return classOf(bounds, not === '^');
    }
    const first = this.#rangeEnd();
    if (!('code' in first)) return first;
    const last = this.#acceptMatch(/-(?!\])/y) === undefined ? first : this.#rangeEnd();
    return rangeOf(first, last, this.#text.slice(start, this.#at));
  }

  #rangeEnd(): CharOrByte | CharClass {
    const char = this.#take(']');
    return char === '\\' ? this.#escaped() : charOf(char);
  }

  /** Parses `*`, `+`, `?` or a count in braces. As in Go, other braces are literals. */
  #quantifier(): { readonly min: number; readonly max: number } | undefined {
    const [all, sign, from, comma, to] = this.#acceptMatch(/(?:([*+?])|\{(0|[1-9]\d*)(,(0|[1-9]\d*)?)?\})\??/y) ?? [];
    if (all === undefined) return undefined;
    if (sign !== undefined) return { min: sign === '+' ? 1 : 0, max: sign === '?' ? 1 : Number.POSITIVE_INFINITY };
    const min = Number(from);
    if (Math.max(min, Number(to ?? 0)) > countMax) throw new ParseError('it is too long');
    const max = comma === undefined ? min : Number(to ?? Number.POSITIVE_INFINITY);
    if (max < min) throw new ParseError(`${all} has a maximum below its minimum`);
    return { min, max };
  }
}

/** Builds the class for a range. `source` is its source text, for error messages. */
function rangeOf(first: CharOrByte, last: CharOrByte | CharClass, source: string): CharClass {
  if (!('code' in last) || last.code < first.code || (first.code >= 0x80 && first.isByte !== last.isByte))
    throw new ParseError(`${source} is not a range`);
  if (!last.isByte) return { codePoints: [[first.code, last.code]], bytes: [] };
  return {
    codePoints: first.isByte ? [] : [[first.code, 0x7f]],
    bytes: symbolsOfBytes([Math.max(first.code, 0x80), last.code]),
  };
}
