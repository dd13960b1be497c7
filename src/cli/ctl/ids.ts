/** Parses IDs and numbers in arguments, with the error messages of Go's `strconv`. */
import { quote } from '../../base/text/go-text.js';
import { badArguments, exitCode, Failure } from './failure.js';

const int64: Range = { parser: 'ParseInt', min: -(2n ** 63n), max: 2n ** 63n - 1n };
const uint64: Range = { parser: 'ParseUint', min: 0n, max: 2n ** 64n - 1n };

interface Range {
  readonly parser: string;
  readonly min: bigint;
  readonly max: bigint;
}

/** Parses an integer. Returns Go's error message if it is invalid or out of range. */
function parse(word: string, radix: 10 | 16, { parser, min, max }: Range): bigint | string {
  const errorFor = (reason: string) => `strconv.${parser}: parsing ${quote(word)}: ${reason}`;
  const [, sign = '', digits = ''] = /^([+-]?)(.*)$/s.exec(word) ?? [];
  const form = radix === 10 ? /^\d+$/ : /^[0-9a-f]+$/i;
  if (!form.test(digits) || (sign !== '' && min === 0n)) return errorFor('invalid syntax');
  const magnitude = BigInt(radix === 10 ? digits : `0x${digits}`);
  const value = sign === '-' ? -magnitude : magnitude;
  return value < min || value > max ? errorFor('value out of range') : value;
}

/** Parses a hexadecimal lease ID. `what` is the prefix of the error message. */
export function leaseId(word: string, what = 'bad lease ID arg'): bigint {
  const id = parse(word, 16, int64);
  if (typeof id === 'string') throw badArguments(`${what} (${id}), expecting ID in Hex`);
  return id;
}

/** Parses a hexadecimal member ID, or returns Go's error message. Commands use `resolveMemberId`, which takes names too. */
export const parseMemberId = (word: string): bigint | string => parse(word, 16, uint64);

export function revisionOf(word: string): number {
  const revision = parse(word, 10, int64);
  if (typeof revision === 'string') throw new Failure(revision, exitCode.error);
  return Number(revision);
}

export function ttlOf(word: string): number {
  const ttl = parse(word, 10, int64);
  if (typeof ttl === 'string') throw badArguments(`bad TTL (${ttl})`);
  return Number(ttl);
}
