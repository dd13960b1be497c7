/** `--version`, `--help` and the page `docs/reference/flags.md`, all generated from the table of options. */
import { apiVersion, productVersion } from '../../base/version.js';
import { featureGates } from './feature-gates.js';
import { type OldOption, oldOptions, oldValues } from './options/old-options.js';
import type { Option } from './options/option.js';
import { anyOption, environmentName, optionGroups } from './options.js';

/** The output of `--version`. The first line matches etcd's, because tools parse it. */
export const versionText = `etcd Version: ${apiVersion}
Quorate Version: ${productVersion}
Node Version: ${process.version}
Node OS/Arch: ${process.platform}/${process.arch}
`;

export const usage = `Usage:

  quorate [flags]
    Start a server.

  quorate dev [--members N]
    Run a whole cluster on this machine to try things out. See quorate dev --help.

  quorate discovery new --size N
    Create a discovery token for a new cluster. See quorate discovery --help.

  quorate gateway start --endpoints HOST:PORT,...
    Forward connections to a cluster. See quorate gateway start --help.

  quorate --version
    Show the version.

  quorate -h | --help
    Show this help and every flag.

  quorate --config-file FILE
    Read the configuration from a YAML or JSON file; other flags and ETCD_* variables are then ignored.
    Durations in the file are strings such as "10m", or integer nanoseconds as in etcd (600000000000).

  quorate --check-config [flags]
    Validate the configuration and exit. Prints all errors, or the effective settings as a configuration file.

`;

const entries = Object.entries(optionGroups).map(
  ([title, group]) => [title, Object.values(group) as readonly Option<unknown>[]] as const,
);

const gateLines = Object.entries(featureGates).map(
  ([name, { stage, fallback }]) => `${name}=true|false (${stage} - default=${fallback})`,
);

function flagText(option: Option<unknown>): string {
  const gates = option.flag === 'feature-gates' ? gateLines.map((line) => `\n    ${line}`).join('') : '';
  return `  --${option.flag} '${option.type.print(option.fallback)}'\n    ${option.about}${gates}\n`;
}

export const help = `${entries.map(([title, group]) => `\n${title}:\n${group.map(flagText).join('')}`).join('')}
Unsafe flags may break the guarantees of the consensus protocol.
The flags of etcd 3.4 to 3.6, such as --experimental-initial-corrupt-check, are accepted too. See docs/reference/flags.md.
`;

function row(option: Option<unknown>): readonly string[] {
  const code = (text: string | undefined) => (text ? `\`${text}\`` : '');
  const fallback = option.type.print(option.fallback);
  const flag = code(`--${option.flag}`);
  return [flag, code(fallback), code(environmentName(option.flag)), code(option.fileKey), option.about];
}

/** Pads each column to its widest cell, as the formatter does. */
function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, i) => Math.max(...[head, ...rows].map((cells) => (cells[i] ?? title).length)));
  const line = (cells: readonly string[], fill: string) =>
    `| ${widths.map((width, i) => (cells[i] ?? '').padEnd(width, fill)).join(' | ')} |`;
  return [line(head, ' '), line([], '-'), ...rows.map((cells) => line(cells, ' '))].join('\n');
}

function oldRow({ flag, fileKeys, meaning, type }: OldOption): readonly string[] {
  const keys = fileKeys.filter((key) => key !== flag).map((key) => `file key \`${key}\``);
  const names = [...(flag === undefined ? [] : [`\`--${flag}\``]), ...keys].join(', ');
  switch (meaning.kind) {
    case 'option': {
      const value = type === anyOption(meaning.name).type ? '' : `=${meaning.convert(true)}`;
      return [names, `\`--${anyOption(meaning.name).flag}${value}\``];
    }
    case 'gate':
      return [names, `the feature gate \`${meaning.name}\``];
    case 'none':
      return [names, `no effect${meaning.validate ? ', or refused (see below)' : ''}: ${meaning.reason}`];
  }
}

function oldOptionsSection(): string {
  const values = oldValues.map(({ name, value, reason }) => [
    `\`--${anyOption(name).flag}=${value}\``,
    `no effect: ${reason}`,
  ]);
  return `## Options of etcd 3.4 to 3.6

Flags, environment variables and configuration files that were written for an older etcd work unchanged,
apart from the exceptions below the table.
At startup, the member logs one warning, \`accepted options of an older etcd\`,
which lists the old options in use and what replaces each.
Each old flag can still be set by its environment variable or its key in the configuration file, and keeps its type and unit. If you set an option under both its old and its new name, and the values differ, the member does not start.

${markdownTable(['old option', 'meaning'], [...oldOptions.map(oldRow), ...values])}

The last two rows apply only in some cases.
\`--discovery-fallback=proxy\` is ignored only if \`--discovery\` is not set.
An empty \`--auto-compaction-mode\` is ignored if \`--auto-compaction-retention\` is unset or 0,
and is an error otherwise.

Two old options are refused, because ignoring them would be unsafe:

- \`--experimental-enable-v2v3\` together with \`--enable-v2\`. Clients of the v2 API would see an empty store instead of their keys.
- \`--experimental-memory-mlock\`, which is refused under its new name \`--memory-mlock\` too. Node cannot lock memory, so keys and values could be written to swap.

Options that are not set have the defaults on this page. Some defaults were different in older versions of etcd:

${markdownTable(['option', 'older etcd', 'now'], changedDefaults)}
`;
}

const changedDefaults = [
  ['`--snapshot-count`', '100000 in 3.4 and 3.5', '10000'],
  ['`--pre-vote`', 'false in 3.4', 'true'],
  ['`--logger`', 'plain text in 3.4', 'JSON, or text with `--log-format=console`'],
  [
    '`auto-compaction-mode` in a file',
    'empty in 3.4 and 3.5, so a file that sets only `auto-compaction-retention: "1"` compacts nothing',
    '`periodic`, so the same file keeps one hour of history',
  ],
];

/** Returns the page `docs/reference/flags.md`. */
export function flagsPage(): string {
  const head = ['flag', 'default', 'environment', 'file key', 'meaning'];
  const tables = entries.map(([title, group]) => `## ${title}\n\n${markdownTable(head, group.map(row))}\n`);
  const gates = gateLines.map((line) => `- \`${line}\``).join('\n');
  return `# Flags of \`quorate\`

Written by \`node tools/docs/flags.js\` from the table in \`src/cli/server/options.ts\`: do not edit.
Each flag can also be set by its \`ETCD_*\` variable. Setting both a flag and its variable is an error.
With \`--config-file\`, other flags and variables are ignored.
Durations use Go's syntax: \`1m30s\`, \`100ms\`. The configuration file also accepts an integer number of nanoseconds, which is the only form that etcd accepts there.
\`--check-config\` validates and exits: it reports any errors, or prints the effective configuration and the source of each option.
A member with invalid options reports all errors at once, whereas etcd reports only one.
The error that etcd would report comes first.
If it is printed as plain text, the other errors follow on further lines.
If it is a log line, they are in that line's field \`other-errors\`.
The [options of etcd 3.4 to 3.6](#options-of-etcd-34-to-36) are accepted too.

${tables.join('\n')}
## Feature gates

${gates}

${oldOptionsSection()}`;
}
