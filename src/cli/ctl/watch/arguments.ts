/** What to watch, and which program to run on each event: `<key> [range_end] [-- program args...]`. */

import { quote } from '../../../base/text/go-text.js';
import { limitArguments } from '../argument-limit.js';
import { badArguments } from '../failure.js';

export interface WatchArguments {
  readonly keys: readonly string[];
  /** The program to run and its arguments, or empty if there is none. */
  readonly program: readonly string[];
}

export function keysFromEnvironment(): readonly string[] {
  const { ETCDCTL_WATCH_KEY: key = '', ETCDCTL_WATCH_RANGE_END: end = '' } = process.env;
  if (key === '' && end !== '')
    throw badArguments(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${quote(end)}`);
  return key === '' ? [] : end === '' ? [key] : [key, end];
}

/** Splits the arguments into keys and a program. `words` is the raw command line, and `args` its positional arguments. */
export function watchArguments(
  words: readonly string[],
  args: readonly string[],
  envKeys: readonly string[],
): WatchArguments {
  const separator = words.indexOf('--');
  const program = separator < 0 ? [] : words.slice(separator + 1);
  if (separator >= 0 && program.length === 0)
    throw badArguments('bad number of arguments (found separator --, but no commands)');
  const keys = args.slice(0, args.length - program.length);
  if (keys.length > 0 && envKeys.length > 0)
    throw badArguments('bad number of arguments (found conflicting environment key)');
  const all = [...envKeys, ...keys];
  if (all.length === 0) throw badArguments('bad number of arguments');
  limitArguments('watch', all, 2);
  return { keys: all, program };
}
