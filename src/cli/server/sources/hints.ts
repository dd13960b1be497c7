/** Suggests corrections for misspelled flags and environment variables. */
import { closestName } from '../../../base/text/closest-name.js';
import { hiddenSpaceHint, valueHint } from '../../value-hints.js';
import { featureNames } from '../feature-gates.js';
import type { ValueType } from '../options/value-types.js';
import { anyOption, environmentName, environmentPrefixOf, optionNames } from '../options.js';

const flags = optionNames.map((name) => anyOption(name).flag);

/** Until etcd 3.5, this prefix marked options that later lost the prefix or became feature gates. */
const experimental = /^experimental-/;

/** `listen-client-url` -> `--listen-client-urls`. */
export function suggestFlag(name: string): string | undefined {
  const base = name.replace(experimental, '');
  const gate = base === name ? undefined : closestName(base.replace(/^enable-|-enabled$/g, ''), featureNames);
  const flag = gate === undefined ? closestName(base, flags) : `feature-gates=${gate}=true`;
  return flag && `--${flag}`;
}

/** `ETCD_LISTEN_CLIENT_URL` -> `ETCD_LISTEN_CLIENT_URLS`. */
export function suggestVariable(variable: string): string | undefined {
  const prefix = environmentPrefixOf(variable) ?? '';
  const name = variable.slice(prefix.length).toLowerCase().replaceAll('_', '-');
  const [, flag, value = ''] = /^--([^=]+)(.*)$/.exec(suggestFlag(name) ?? '') ?? [];
  const suggestion = flag && environmentName(flag, prefix) + value;
  // A valid variable ends up here if it is empty. Do not suggest it as its own correction.
  return suggestion === variable ? undefined : suggestion;
}

/** Returns a hint for an invalid value, which says what the option expects. */
export function hintFor(flag: string, type: ValueType<unknown> | undefined, text: string): string | undefined {
  if (type?.boolean) return valueHint('boolean', flag, text);
  if (type?.goType === 'time.Duration' && !type.textInFile) return valueHint('duration', flag, text);
  return /^u?int/.test(type?.goType ?? '') ? valueHint('integer', flag, text) : hiddenSpaceHint(text);
}

/** Like `hintFor`, for a value in the configuration file, where a quoted number is a string. */
export function hintForFile(flag: string, type: ValueType<unknown>, value: unknown): string | undefined {
  if (typeof value !== 'string')
    return type.goType === 'string' && typeof value !== 'object' ? 'expected text: put the value in quotes' : undefined;
  if (type.goType === '[]string') return 'expected a list, such as [a, b]';
  return type.parse(value, undefined).ok ? 'remove the quotes around the value' : hintFor(flag, type, value);
}
