/** Parses the arguments that most key commands share: key, value and TTL. */

import { tryDecodeUtf8 } from '../../../base/text/go-text.js';
import { readInput } from '../../ctl/stdin.js';
import { int } from '../../flags.js';
import type { Parameters } from '../client/url-text.js';
import { badArguments } from '../failure.js';
import { requireFormat } from '../printing.js';
import type { Session } from '../session.js';
import { limitArguments } from './only-arguments.js';

export const ttlFlag = int('ttl', 'key time-to-live in seconds');

/** Returns the first of at most `argumentsMax` arguments. */
export function keyOf(session: Session, argumentsMax = 1): string {
  limitArguments(session, argumentsMax);
  const [key] = session.args;
  if (key === undefined) throw badArguments('key required');
  requireFormat(session);
  return key;
}

/** Returns the value from the second argument, or from standard input if there is none. */
export async function readValue({ args: [, value] }: Session): Promise<string> {
  const text = value ?? tryDecodeUtf8(await readInput());
  if (text === undefined) throw badArguments('the value on standard input is not UTF-8, which v2 requires');
  if (value === undefined && text === '') throw badArguments('value required');
  return text;
}

/** Returns the `ttl` parameter. A TTL of 0 means that the key never expires. */
export function ttlOf(session: Session): Parameters {
  const seconds = session.number('ttl');
  if (seconds < 0) throw badArguments('--ttl is negative: use 0 for a key that never expires');
  return seconds > 0 ? { ttl: String(seconds) } : {};
}

/** Returns the index in a compare-and-swap flag, or undefined if it is 0, which means no condition. */
export const indexOf = (session: Session, flag: string): string | undefined =>
  session.number(flag) === 0 ? undefined : String(BigInt.asUintN(64, BigInt(session.number(flag))));

/** Returns the value in a compare-and-swap flag. v2 cannot compare with an empty one, and would drop the condition. */
export function previousValueOf(session: Session, flag: string): string | undefined {
  const value = session.texts(flag).at(-1);
  if (value === '') throw badArguments(`--${flag} is empty`);
  return value;
}
