// @ts-check
/** Manual pages in roff, from the tables that `--help` is printed from. */
import { sourceDate } from './files.js';
import { programNames, version } from './targets.js';

/** @import { Command, CommandFlag } from '../../dist/cli/command-tree.js' */

/** @type {(text: string) => string} */
const escaped = (text) =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replaceAll('`', '\\(ga')
    .replaceAll('"', '\\(dq')
    .replace(/[\u0080-\uffff]/g, (char) => `\\[u${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}]`)
    .replace(/^\./gm, '\\&.');

/** @type {(text: string) => string[]} Indented paragraphs keep their lines. */
const paragraphs = (text) =>
  text
    .split(/\n{2,}/)
    .filter((each) => each.trim() !== '')
    .map((each) => (/^\s/m.test(each) ? `.PP\n.nf\n${escaped(each)}\n.fi` : `.PP\n${escaped(each)}`));

/** @type {(names: string, help: string, fallback: string) => string} */
const option = (names, help, fallback) =>
  `.TP\n\\fB${escaped(names)}\\fR\n${escaped(/^(0s?|false|)$/.test(fallback) ? help : `${help} (default: ${fallback})`)}`;

/** @type {(flags: readonly CommandFlag[]) => string[]} */
const options = (flags) =>
  flags
    .filter(({ hidden }) => !hidden)
    .map(({ name, short, type, help, fallback }) =>
      option(`${short ? `-${short}, ` : ''}--${name}${type === 'bool' ? '' : ` ${type}`}`, help, fallback),
    );

/** @type {(commands: readonly Command[] | undefined, prefix: string) => string[]} */
const sections = (commands, prefix) =>
  (commands ?? [])
    .filter(({ isHidden, short }) => !isHidden && short !== '')
    .flatMap(({ use, short, long = short, example = '', flags, commands: below }) => [
      `.SS "${escaped(`${prefix} ${use}`)}"`,
      ...paragraphs(`${long}\n\n${example}`),
      ...options(flags),
      ...sections(below, `${prefix} ${use.split(' ')[0]}`),
    ]);

/** @type {(name: string, summary: string, body: string[]) => string} */
function page(name, summary, body) {
  const others = programNames.filter((other) => other !== name).map((other) => `.BR ${other} (1),`);
  return [
    `.TH ${name.toUpperCase()} 1 ${sourceDate().toISOString().slice(0, 10)} "Quorate ${version}"`,
    ...['.nh', '.ad l', '.SH NAME', `${name} \\- ${escaped(summary)}`],
    ...body,
    ...['.SH "SEE ALSO"', ...others, '.I /usr/share/doc/quorate/docs\n'],
  ].join('\n');
}

/** @returns {Promise<Record<string, string>>} By the program's name. */
export async function manualPages() {
  // Imported here, because a fresh clone loads this module before it has built them.
  const { programs } = await import('../docs/command-lines.js');
  const { devHelp } = await import('../../dist/cli/dev/options.js');
  const { usage } = await import('../../dist/cli/server/help.js');
  const { optionGroups } = await import('../../dist/cli/server/options.js');
  /** @type {(name: 'quoratectl' | 'quorateutl', summary: string) => string} */
  const ofTool = (name, summary) =>
    page(name, summary, [
      ...['.SH SYNOPSIS', `.B ${name}`, '.I command', '.RI [ flags ]'],
      ...['.SH OPTIONS', ...options(programs[name].flags.map((flag) => ({ ...flag, hidden: false })))],
      ...['.SH COMMANDS', ...sections(programs[name].commands, name)],
    ]);
  const flags = Object.entries(optionGroups).flatMap(([title, group]) => [
    `.SS "${escaped(title)}"`,
    ...Object.values(group).map(({ flag, about, type, fallback }) =>
      option(`--${flag}`, about, type.print(/** @type {never} */ (fallback))),
    ),
  ]);
  const forms = [...usage.matchAll(/^ {2}(\S.*)\n((?: {4}.*\n)+)/gm)];
  return {
    quorate: page('quorate', 'distributed key-value store with the API of etcd', [
      ...[
        '.SH SYNOPSIS',
        ...forms.map(([, form = '', help = '']) => option(form, help.replace(/\s+/g, ' ').trim(), '')),
      ],
      ...[
        '.SH OPTIONS',
        escaped(
          'Each flag has a variable, as in etcd: --data-dir is ETCD_DATA_DIR. The service reads them from /etc/default/quorate.',
        ),
        ...flags,
      ],
      ...[
        '.SH COMMANDS',
        '.SS "quorate dev"',
        ...paragraphs(devHelp),
        ...sections(programs.quorate.commands, 'quorate'),
      ],
    ]),
    quoratectl: ofTool('quoratectl', 'command line client for Quorate and etcd'),
    quorateutl: ofTool('quorateutl', 'works on the data directories and backups of Quorate and etcd'),
  };
}
