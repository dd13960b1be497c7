/** `--glob`, which makes the argument of `get`, `ls` and `watch` a pattern. */
import { noBytes } from '../../../base/bytes.js';
import { Glob } from '../../../base/keys/glob.js';
import { type FilteredSpan, filteredSpanOf } from '../../../client/kv/keys.js';
import { errors } from '../../../wire/errors.js';
import type { FlagValues } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import type { Session } from '../session.js';

export const globFlag = bool('glob', 'Treat the key as a pattern: * matches within a segment, and ** across segments');

/** Reads the pattern. Returns undefined without `--glob`. */
export function globRange(args: readonly string[], flags: FlagValues): FilteredSpan | undefined {
  if (flags.get('glob') !== 'true') return undefined;
  const other = ['prefix', 'from-key'].find((flag) => flags.get(flag) === 'true');
  if (other !== undefined)
    throw badArguments(`\`--glob\` and \`--${other}\` cannot be set at the same time, choose one`);
  const [word = ''] = args;
  if (word === '' || args.length > 1)
    throw badArguments(
      '--glob takes one pattern\nHint: put it in single quotes, or the shell replaces it with file names.',
    );
  const glob = argumentBytes(word);
  const parsed = Glob.parse(glob);
  if (typeof parsed === 'string') throw badArguments(errors[parsed].text);
  return filteredSpanOf({ glob }, noBytes);
}

/** Call this when a read has found no key. Under the name etcdctl it prints nothing, because scripts may read stderr. */
export function hintAtGlob(session: Session): void {
  const [word = '', end] = session.args;
  // The dashboard's console has no `argv`.
  const isEtcdctl = /etcdctl[^/\\]*$/.test(process.argv?.[1] ?? '');
  if (word.includes('*') && end === undefined && !session.isOn('glob') && !isEtcdctl)
    session.output.err('Hint: no key was found. * is a wildcard only with --glob.\n');
}
