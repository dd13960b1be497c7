/** Puts the flags of a command before its arguments, because the package `flag` stops at the first argument. */
import type { CommandFlag } from '../../command-tree.js';
import type { Command } from './command.js';
import { findFlag } from './read-flags.js';

/**
 * The word after a flag moves with it, because it may be the value. What looks like a flag but is none of the command
 * stays an argument: `set temperature -1`.
 */
export function flagsFirst(words: readonly string[], { flags, keepsSeparator }: Command): readonly string[] {
  const [first, rest]: [string[], string[]] = [[], []];
  let mayBeValue = false;
  for (const [at, word] of words.entries()) {
    if (word === '--') {
      const others = words.slice(at + 1);
      return keepsSeparator ? [...first, ...rest, '--', ...others] : [...first, '--', ...rest, ...others];
    }
    if (names(word, flags)) {
      first.push(word);
      mayBeValue = !word.includes('=');
    } else if (mayBeValue) {
      first.push(word);
      mayBeValue = false;
    } else rest.push(word);
  }
  return [...first, ...rest];
}

const names = (word: string, flags: readonly CommandFlag[]): boolean => {
  const [, name] = /^--?([^-=][^=]*)/s.exec(word) ?? [];
  return name !== undefined && findFlag(name, flags) !== undefined;
};
