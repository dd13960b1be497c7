/**
 * Parses flags like Go's `flag` package: `-name` equals `--name`, a value follows `=` or is the next argument, a
 * boolean never takes the next argument, and parsing ends at the first argument that is not a flag.
 *
 * Commander is not used because it refuses `-name value`, reads `--pre-vote false` as a pair, and has its own error
 * texts. Scripts written for etcd rely on all three.
 */

import { type Parsed, parseBoolean, parsed, quote, refused } from '../../base/go-text.js';
import { redactArguments, redactValue } from '../../base/redact.js';
import { GivenOptions } from './given-options.js';
import { flagMeantBy } from './hints.js';
import { oldFlags } from './old-options.js';
import { anyOption, ignoredFlags, type OptionName, optionNames } from './options.js';

/** Flags that are not options of a member: they tell what to do, or where the options are. */
type Errand = { configFile: string; version: boolean; checkConfig: boolean };

export type CommandLine =
  | ({
      readonly kind: 'flags';
      /** What could be read. */
      readonly given: GivenOptions;
      /** Everything that could not be read, in order. etcd stops at the first. */
      readonly faults: readonly CommandLineFault[];
      /** The first argument after the flags. The server accepts none. */
      readonly stray: string | undefined;
      /** What was probably meant by it. */
      readonly meant: string | undefined;
      /** The arguments after it. */
      readonly rest: readonly string[];
    } & Readonly<Errand>)
  | { readonly kind: 'help' };

export type CommandLineFault = { readonly message: string; readonly meant: string | undefined };

const byFlag: ReadonlyMap<string, OptionName> = new Map(optionNames.map((name) => [anyOption(name).flag, name]));
const switches = { version: 'version', 'check-config': 'checkConfig' } as const;
const ignored = new Set(ignoredFlags);

export function parseCommandLine(argv: readonly string[], given = new GivenOptions()): CommandLine {
  const errand: Errand = { configFile: '', version: false, checkConfig: false };
  const faults: CommandLineFault[] = [];
  const wrong = (message: string, meant?: string) => faults.push({ message, meant });
  let at = 0;
  for (; at < argv.length; at++) {
    const argument = argv[at] as string;
    if (argument.length < 2 || !argument.startsWith('-')) break;
    if (argument === '--') {
      at++;
      break;
    }
    const { name, inline, broken } = splitFlag(argument);
    if (broken) {
      wrong(`bad flag syntax: ${redactArguments([argument])[0]}`);
      continue;
    }
    if (!isKnown(name)) {
      if (faults.length === 0 && (name === 'help' || name === 'h')) return { kind: 'help' };
      wrong(`flag provided but not defined: -${name}`, flagMeantBy(name));
      // What follows is probably its value.
      if (inline === undefined && argv[at + 1]?.startsWith('-') === false) at++;
      continue;
    }
    let value = inline;
    if (value === undefined && isBoolean(name)) value = 'true';
    value ??= argv[++at];
    if (value === undefined) {
      wrong(`flag needs an argument: -${name}`);
      break;
    }
    const read = setFlag(name, value, given, errand);
    if (!read.ok) wrong(faultyValue(name, value, read.why), read.meant);
  }
  const rest = argv.slice(at + 1);
  return { kind: 'flags', given, faults, ...errand, stray: argv[at], meant: valueApart(argv, at), rest };
}

/** `--pre-vote false` sets the flag to true, and `false` is left over. */
function valueApart(argv: readonly string[], at: number): string | undefined {
  const [flag, value] = [argv[at - 1] ?? '', argv[at] ?? ''];
  const isValue = parseBoolean(value) !== undefined && isBoolean(splitFlag(flag).name);
  return isValue && !flag.includes('=') ? `${flag}=${value}` : undefined;
}

function splitFlag(argument: string): { name: string; inline: string | undefined; broken: boolean } {
  const flag = argument.slice(argument.startsWith('--') ? 2 : 1);
  const broken = flag === '' || flag.startsWith('-') || flag.startsWith('=');
  const equals = flag.indexOf('=');
  if (equals < 0) return { name: flag, inline: undefined, broken };
  return { name: flag.slice(0, equals), inline: flag.slice(equals + 1), broken };
}

const isSwitch = (flag: string): flag is keyof typeof switches => Object.hasOwn(switches, flag);

function isKnown(flag: string): boolean {
  return byFlag.has(flag) || oldFlags.has(flag) || ignored.has(flag) || isSwitch(flag) || flag === 'config-file';
}

function isBoolean(flag: string): boolean {
  const name = byFlag.get(flag);
  const option = name === undefined ? oldFlags.get(flag) : anyOption(name);
  return option?.kind.boolean ?? (isSwitch(flag) || ignored.has(flag));
}

function setFlag(flag: string, value: string, given: GivenOptions, errand: Errand): Parsed<unknown> {
  const name = byFlag.get(flag);
  if (name !== undefined) return given.read(name, value, `--${flag}`);
  const old = oldFlags.get(flag);
  if (old !== undefined) return given.readOld(old, value, `--${flag}`);
  if (flag === 'config-file') errand.configFile = value;
  if (isSwitch(flag)) {
    const on = parseBoolean(value);
    if (on === undefined) return refused('parse error');
    errand[switches[flag]] = on;
  }
  return parsed(value);
}

function faultyValue(flag: string, value: string, why: string): string {
  if (isBoolean(flag)) return `invalid boolean value ${quote(value)} for -${flag}: ${why}`;
  return `invalid value ${quote(redactValue(flag, value))} for flag -${flag}: ${why}`;
}
