/** Formats the output of `--check-config`: a configuration file with each value's origin in a comment. */
import { isSecretName, withoutCredentials } from '../../../base/text/redact.js';
import type { Setting } from '../../../http/ui-api/views.js';
import type { Option } from '../options/option.js';
import { anyOption, type Config, type OptionName, optionNames } from '../options.js';

interface Line {
  readonly value: string;
  readonly origin: string;
}
type Group = Map<string, Line | Group>;

const commentColumn = 56;
/** Whether a value must be hidden. This includes URLs with credentials, such as `http://name:password@proxy`. */
const isSecret = ({ flag }: Option<unknown>, value: string): boolean =>
  isSecretName(`--${flag}`) ||
  withoutCredentials(value) !== value ||
  (flag.startsWith('discovery') && value.includes('@'));

/** The flag, the variable or the file that set an option. */
export type Origins = ReadonlyMap<OptionName, string>;

export function configText(config: Config, origins: Origins): string {
  const root: Group = new Map();
  for (const name of optionNames) {
    const { fileKey } = anyOption(name);
    // Comment out an unset quota, because an explicit 0 has a different meaning.
    const prefix = name === 'quotaBackendBytes' && !origins.has(name) ? '# ' : '';
    if (fileKey !== undefined) insert(root, (prefix + fileKey).split('.'), lineOf(name, config, origins));
  }
  return formatGroup(root, '');
}

/** Lists the effective configuration for the dashboard and `quoratectl config get`. */
export const settingsOf = (config: Config, origins: Origins): readonly Setting[] =>
  optionNames.map((name) => ({
    flag: anyOption(name).flag,
    about: anyOption(name).about,
    ...lineOf(name, config, origins),
  }));

function lineOf(name: OptionName, config: Config, origins: Origins): Line {
  const option = anyOption(name);
  const value = yamlText(option, config[name]);
  const isDefault = value === yamlText(option, option.fallback);
  const origin = origins.get(name) ?? (isDefault ? 'default' : 'derived from other options');
  return { value: isSecret(option, value) && !isDefault ? '# not shown' : value, origin };
}

function insert(group: Group, [key = '', ...deeper]: readonly string[], line: Line): void {
  if (deeper.length === 0) {
    group.set(key, line);
    return;
  }
  const found = group.get(key);
  const inner: Group = found instanceof Map ? found : new Map();
  group.set(key, inner);
  insert(inner, deeper, line);
}

function formatGroup(group: Group, indent: string): string {
  return [...group]
    .map(([key, entry]) => {
      if (entry instanceof Map) return `${indent}${key}:\n${formatGroup(entry, `${indent}  `)}`;
      return `${`${indent}${key}: ${entry.value}`.padEnd(commentColumn)}  # ${entry.origin}\n`;
    })
    .join('');
}

/** Formats a value for the configuration file. */
function yamlText({ type }: Option<unknown>, value: unknown): string {
  const isPlain = type.goType !== 'time.Duration' && (typeof value === 'number' || typeof value === 'boolean');
  const isList = Array.isArray(value) && !type.textInFile;
  return JSON.stringify(isPlain || isList ? value : type.print(value));
}
