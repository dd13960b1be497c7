/**
 * Finds the passwords and tokens in console input, so that they stay neither on the screen nor in the history.
 *
 * A mistyped command holds the same password as a correct one, so the rules also cover misspelled and unknown words.
 */
import { editDistance } from '../../src/base/text/closest-name';
import { quote } from '../../src/base/text/go-text';
import { isSecretName, redacted, withoutCredentials } from '../../src/base/text/redact';
import { shellWord } from '../../src/base/text/shell-word';
import { nameOf } from '../../src/cli/command-help';
import { type Command, type CommandFlag, findCommand, flagsOf } from '../../src/cli/command-tree';

/** Flags and variables whose value is `name:password`. */
const accountName = /^-u$|(?:^|[-_])u[se]*r(?:name)?$/i;
const resemblesPassword = (name: string) => name.split(/[-_]/).some((part) => editDistance(part, 'password') <= 2);
const isPasswordName = (name: string) =>
  (name === '-p' || isSecretName(name) || resemblesPassword(name.toLowerCase())) && !/[-_]file$/i.test(name);

const nameOnly = (account: string) => account.replace(/:.+/s, `:${redacted}`);

function shownValue(name: string, value: string): string {
  if (accountName.test(name)) return nameOnly(value);
  return isPasswordName(name) && value !== '' ? redacted : withoutCredentials(value);
}

export interface Redacted {
  /** The command as it may be shown. Undefined if it has no secret. */
  readonly text: string | undefined;
  /** Hides the arguments that the command's messages repeat. */
  hideIn(output: string): string;
}

export function redactCommand(root: Command, words: readonly string[], input: string | undefined): Redacted {
  const { path } = findCommand(root, words);
  const flags = flagsOf(path);
  const accountAt = accountIndex(path, words, flags);
  let isPastAccount = false;
  const shown = words.map((word, at) => {
    const before = words[at - 1] ?? '';
    if (takesValue(before, flags)) {
      const value = shownValue(before, word);
      if (value !== word || flagOf(before, flags) !== undefined) return value;
    }
    const [, name, value] = /^(-[^=]+|[A-Z_]+)=(.*)$/s.exec(word) ?? [];
    if (name !== undefined && (name.startsWith('--') || at < accountAt))
      return `${name}=${shownValue(name, value ?? '')}`;
    if (word.startsWith('--') || isShortFlag(word, flags)) return word;
    if (at < accountAt) return word.startsWith('-u') ? nameOnly(word) : withoutCredentials(word);
    if (isPastAccount || word.startsWith('-')) return redacted;
    isPastAccount = true;
    return nameOnly(word);
  });
  // With `--user`, the input begins with the password.
  const logsIn = words.some((word) => /^(-|[A-Z_]+=)/.test(word) && accountName.test(word.replace(/=.*/s, '')));
  const hidesInput =
    input !== undefined && (accountAt <= words.length || logsIn || withoutCredentials(input) !== input);
  const changes = words.flatMap((word, at) => (word === shown[at] ? [] : [{ word, at, shown: shown[at] ?? '' }]));
  const line = shown.map((word) => shellWord(word.replaceAll(redacted, '@@@')).replaceAll('@@@', redacted)).join(' ');
  const document = input === undefined ? '' : ` <<'EOF'\n${hidesInput ? `${redacted}\n` : input}EOF`;
  // No message repeats a known flag's value. A short one would match ordinary words, and so give itself away.
  const repeatable = changes.filter(({ at }) => !takesValue(words[at - 1] ?? '', flags));
  const hidesShortFlag = changes.some(({ word }) => /^-[^-]/.test(word));
  return {
    text: changes.length > 0 || hidesInput ? line + document : undefined,
    hideIn(output) {
      // This message repeats only the end of a word.
      const rest = hidesShortFlag ? output.replace(/(?<=unknown shorthand flag: ).*/, redacted) : output;
      return repeatable.reduce((text, { word, shown }) => replaceWord(text, word, shown), rest);
    },
  };
}

const flagOf = (word: string, flags: readonly CommandFlag[]) =>
  flags.find(({ name, short }) => word === `--${name}` || word === `-${short}`);

/** Such as `-i` or `-wjson`. */
function isShortFlag(word: string, flags: readonly CommandFlag[]): boolean {
  const flag = flagOf(word.slice(0, 2), flags);
  return flag !== undefined && (word.length === 2 || flag.type !== 'bool');
}

/** An unknown flag is assumed to take a value, as `findCommand` does. */
const takesValue = (word: string, flags: readonly CommandFlag[]): boolean =>
  /^-[^=]+$/.test(word) && word !== '--' && flagOf(word, flags)?.type !== 'bool';

/** The position from which the arguments name an account and may give its password. Infinity for other commands. */
function accountIndex(path: readonly Command[], words: readonly string[], flags: readonly CommandFlag[]): number {
  const [, group, action] = path.map(nameOf);
  const isArgument = (word: string, at: number) => !word.startsWith('-') && !takesValue(words[at - 1] ?? '', flags);
  const args = words.flatMap((word, at) => (isArgument(word, at) ? [{ word, at }] : []));
  const after = (index: number) => (args[index]?.at ?? Infinity) + 1;
  if (group === undefined) {
    // An unknown command, such as `sudo etcdctl user add` or `usr add`.
    const found = args.findIndex(({ word }) => /^(user-?)?add$|^passw/.test(word));
    return after(found);
  }
  if (group !== 'user') return Infinity;
  if (action !== undefined) return action === 'add' || action === 'passwd' ? after(1) : Infinity;
  return after(args[1]?.word.includes(':') ? 0 : 1);
}

function replaceWord(text: string, word: string, shown: string): string {
  const escaped = (each: string) => each.replace(/[^\w\s]/g, '\\$&');
  const forms = [word, quote(word).slice(1, -1)].map(escaped).join('|');
  return text.replace(new RegExp(`(?<!\\w)(?:${forms})(?!\\w)`, 'g'), () => shown);
}

/** For input that cannot be split into words, where a secret could begin and end anywhere. */
export function mayHaveSecret(typed: string): boolean {
  const names: readonly string[] = typed.match(/(?<![^\s'"])(?:--?[\w-]+|[A-Z_]+(?==))/g) ?? [];
  const isAboutAccount = /\bu(?:s|se|ser|sers|sr)?\s(?:.*\s)?(?:(?:a|ad|add|create|pass\w*)\s|\S+:)/s.test(typed);
  const hasSecretName = names.some((name) => name.startsWith('-u') || accountName.test(name) || isPasswordName(name));
  return isAboutAccount || hasSecretName || withoutCredentials(typed) !== typed;
}
