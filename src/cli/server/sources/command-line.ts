/** Reads the server's command line. */
import { type Parsed, parseBoolean, parsed, parseFailure } from '../../../base/text/go-text.js';
import { invalidValueText, scanFlags, splitFlag } from '../../go-flags.js';
import { oldFlags } from '../options/old-options.js';
import { anyOption, ignoredFlags, type OptionName, optionNames } from '../options.js';
import { GivenOptions } from './given-options.js';
import { hintFor, suggestFlag } from './hints.js';

/** Flags that are not options of a member: they select an action or the configuration file. */
type ModeFlags = { configFile: string; version: boolean; checkConfig: boolean };

export type CommandLine =
  | ({
      readonly kind: 'flags';
      /** The options that were parsed successfully. */
      readonly given: GivenOptions;
      /** All parse errors, in order. etcd stops at the first. */
      readonly errors: readonly FlagError[];
      /** The first argument after the flags. The server accepts none. */
      readonly stray: string | undefined;
      /** A suggested correction for `stray`. */
      readonly suggestion: string | undefined;
      /** The arguments after `stray`. */
      readonly rest: readonly string[];
    } & Readonly<ModeFlags>)
  | { readonly kind: 'help' };

export type FlagError = {
  readonly message: string;
  readonly suggestion: string | undefined;
  readonly hint?: string | undefined;
};

const byFlag: ReadonlyMap<string, OptionName> = new Map(optionNames.map((name) => [anyOption(name).flag, name]));
const switches = { version: 'version', 'check-config': 'checkConfig' } as const;
const ignored = new Set(ignoredFlags);

export const scanServerFlags = (argv: readonly string[]) =>
  scanFlags(argv, (name) => (isKnown(name) ? isBoolean(name) : undefined));

export function parseCommandLine(argv: readonly string[], given = new GivenOptions()): CommandLine {
  const mode: ModeFlags = { configFile: '', version: false, checkConfig: false };
  const errors: FlagError[] = [];
  const { flags, args } = scanServerFlags(argv);
  for (const flag of flags) {
    if (flag.ok) {
      const { name, value } = flag;
      const read = setFlag(name, value, given, mode);
      if (!read.ok)
        errors.push({
          message: invalidValueText(name, value, read.why, isBoolean(name)),
          suggestion: read.suggestion,
          hint: hintFor(name, optionOf(name)?.type, value),
        });
    } else {
      const name = flag.unknownName;
      if (errors.length === 0 && (name === 'help' || name === 'h')) return { kind: 'help' };
      errors.push({ message: flag.why, suggestion: name && suggestFlag(name) });
    }
  }
  const [stray, ...rest] = args;
  return {
    kind: 'flags',
    given,
    errors,
    ...mode,
    stray,
    suggestion: suggestInlineValue(argv, argv.length - args.length),
    rest,
  };
}

/** Suggests `--pre-vote=false` for `--pre-vote false`, which sets the flag to true and leaves a stray argument. */
function suggestInlineValue(argv: readonly string[], at: number): string | undefined {
  const [flag, value] = [argv[at - 1] ?? '', argv[at] ?? ''];
  const isValue = parseBoolean(value) !== undefined && isBoolean(splitFlag(flag).name);
  return isValue && !flag.includes('=') ? `${flag}=${value}` : undefined;
}

const isSwitch = (flag: string): flag is keyof typeof switches => Object.hasOwn(switches, flag);

function isKnown(flag: string): boolean {
  return byFlag.has(flag) || oldFlags.has(flag) || ignored.has(flag) || isSwitch(flag) || flag === 'config-file';
}

function optionOf(flag: string) {
  const name = byFlag.get(flag);
  return name === undefined ? oldFlags.get(flag) : anyOption(name);
}

function isBoolean(flag: string): boolean {
  return optionOf(flag)?.type.boolean ?? (isSwitch(flag) || ignored.has(flag));
}

function setFlag(flag: string, value: string, given: GivenOptions, mode: ModeFlags): Parsed<unknown> {
  const name = byFlag.get(flag);
  if (name !== undefined) return given.read(name, value, `--${flag}`);
  const old = oldFlags.get(flag);
  if (old !== undefined) return given.readOld(old, value, `--${flag}`);
  if (flag === 'config-file') mode.configFile = value;
  if (isSwitch(flag)) {
    const on = parseBoolean(value);
    if (on === undefined) return parseFailure('parse error');
    mode[switches[flag]] = on;
  }
  return parsed(value);
}
