/** Moves a command's flags before its arguments, because Go's `flag` package stops at the first argument. */
import { splitFlag } from '../../go-flags.js';
import type { Command } from './command.js';
import { findFlag } from './read-flags.js';

/**
 * Reorders the words. The word after a flag moves with it, because it may be its value. Unknown flags remain arguments,
 * as in `set temperature -1`.
 */
export function flagsFirst(words: readonly string[], { flags, keepsSeparator }: Command): readonly string[] {
  const [flagWords, rest]: [string[], string[]] = [[], []];
  let mayBeValue = false;
  for (const [at, word] of words.entries()) {
    if (word === '--') {
      const others = words.slice(at + 1);
      return keepsSeparator ? [...flagWords, ...rest, '--', ...others] : [...flagWords, '--', ...rest, ...others];
    }
    if (findFlag(splitFlag(word).name, flags) !== undefined) {
      flagWords.push(word);
      mayBeValue = !word.includes('=');
    } else if (mayBeValue) {
      flagWords.push(word);
      mayBeValue = false;
    } else rest.push(word);
  }
  return [...flagWords, ...rest];
}
