/**
 * The syntax and the error texts of Go's `flag` package: `-name` equals `--name`, a value follows `=` or is the next
 * argument, a boolean never takes the next argument, and the flags end at `--` or at the first other argument.
 *
 * JavaScript libraries reject `-name value`, read `--pre-vote false` as a pair, and have their own error texts. Scripts
 * written for etcd rely on Go's behavior in all three cases. `command-flags.ts` has cobra's syntax, which differs.
 */
import { quote } from '../base/text/go-text.js';
import { redactArguments, redactValue } from '../base/text/redact.js';

export type ScannedFlag =
  | { readonly ok: true; readonly name: string; readonly value: string }
  | { readonly ok: false; readonly why: string; readonly unknownName?: string };

/** Splits flags from arguments. Unlike Go, continues after errors. `isBoolean` returns undefined for unknown flags. */
export function scanFlags(words: readonly string[], isBoolean: (name: string) => boolean | undefined) {
  const flags: ScannedFlag[] = [];
  const args = [...words];
  while (/^-./s.test(args[0] ?? '')) {
    const word = args.shift() ?? '';
    if (word === '--') break;
    const { name, inline } = splitFlag(word);
    if (name === '') flags.push({ ok: false, why: `bad flag syntax: ${redactArguments([word])[0]}` });
    else if (isBoolean(name) === undefined) {
      flags.push({ ok: false, why: `flag provided but not defined: -${name}`, unknownName: name });
      // Skip the next word too, because it is probably the unknown flag's value.
      if (inline === undefined && args[0]?.startsWith('-') === false) args.shift();
    } else {
      const value = inline ?? (isBoolean(name) ? 'true' : args.shift());
      flags.push(
        value === undefined ? { ok: false, why: `flag needs an argument: -${name}` } : { ok: true, name, value },
      );
    }
  }
  return { flags, args };
}

/** Splits `--name=value`. The name is empty if `word` is not a valid flag. */
export function splitFlag(word: string): { readonly name: string; readonly inline: string | undefined } {
  const [, name = '', inline] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  return { name, inline };
}

export function invalidValueText(name: string, value: string, reason: string, isBoolean: boolean): string {
  if (isBoolean) return `invalid boolean value ${quote(value)} for -${name}: ${reason}`;
  return `invalid value ${quote(redactValue(name, value))} for flag -${name}: ${reason}`;
}
