/**
 * The patterns that keys are searched for. Regular expressions use RE2, because JavaScript's own can take hours for
 * `(a+)+b`. RE2 cannot pause, and runs on the member's thread, so the work to compile and to match is limited.
 */
import type { Bytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { expandedLength } from './expanded-length.js';
import { re2 } from './re2.js';

export interface Pattern {
  /** The most steps that one byte of a key can cost. A step takes up to 20 ns. */
  readonly stepsPerByte: number;
  matches(key: Bytes): boolean;
}

export type CompileResult =
  { readonly ok: true; readonly pattern: Pattern } | { readonly ok: false; readonly error: string };

/** Compiling a pattern of this size takes up to 100 ms. */
const expandedLengthMax = 20_000;
/** Each running search holds its compiled pattern, which takes up to 1 MB at this size. */
const programSizeMax = 5000;
const tooLong = 'it is too long, with its repetitions expanded';
const comparisonsPerStep = 50;

const escapes = /\\x[\da-fA-F]{2}|\\./gs;
const byteEscape = /^\\x[89a-fA-F]./;

/** Compiles a regular expression. One that names a byte from `\x80` to `\xff` reads keys as bytes instead of UTF-8. */
export function compilePattern(text: string): CompileResult {
  const isBinary = text.match(escapes)?.some((each) => byteEscape.test(each)) === true;
  const error = checkPattern(text, isBinary);
  if (error !== undefined) return { ok: false, error };
  try {
    // Loading fails if another release was installed over this running one.
    const { RE2JS } = re2();
    const expression = RE2JS.compile(text, RE2JS.DISABLE_UNICODE_GROUPS);
    if (expression.programSize() > programSizeMax) return { ok: false, error: tooLong };
    // `test` would build a cache of up to 8 MB for each search, and its worst case is six times as slow.
    const matches = (key: Bytes) => expression.matcher(isBinary ? latin1Of(key) : key).find();
    return { ok: true, pattern: { stepsPerByte: expression.programSize(), matches } };
  } catch (cause) {
    return { ok: false, error: errorText(cause).replace('error parsing regexp: ', '') };
  }
}

/** Returns a pattern that matches these bytes literally. */
export function literalPattern(bytes: Bytes): Pattern {
  const wanted = latin1Of(bytes);
  return { stepsPerByte: bytes.length / comparisonsPerStep, matches: (key) => latin1Of(key).includes(wanted) };
}

function checkPattern(text: string, isBinary: boolean): string | undefined {
  if (expandedLength(text) > expandedLengthMax) return tooLong;
  // Folding the case of wide ranges takes RE2 up to 400 ms.
  if (/\(\?[msU]*i/.test(text.replace(escapes, '_'))) return 'the flag i is not supported: write [Aa] for either case';
  if (isBinary && /\P{ASCII}/u.test(text)) return 'it names bytes, so write characters outside ASCII as bytes too';
  return undefined;
}

/** One character for each byte. `TextDecoder` reads "latin1" as Windows-1252, which moves `\x80` to `\x9f`. */
function latin1Of(bytes: Bytes): string {
  const argumentsMax = 8192;
  let text = '';
  for (let at = 0; at < bytes.length; at += argumentsMax)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + argumentsMax));
  return text;
}
