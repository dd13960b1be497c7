/** `quorateutl verify`: checks all files of a stopped member, and says what can be done about damage. */

import { dirname } from 'node:path';
import { type ShellFlags, shellCommand } from '../../base/text/shell-word.js';
import { visibleJson, visibleText } from '../../base/text/visible-text.js';
import type { Finding } from '../../disk/offline/verify/findings.js';
import { type VerifyReport, verify } from '../../disk/offline/verify/verify.js';
import { catalogIn } from '../../disk/values/catalog-entries.js';
import type { Command } from '../command-tree.js';
import { ProgressLine } from '../progress-line.js';
import { exitCode, fail } from './failure.js';
import { dataDirError, dataDirFlag, directoryFlags, walDirFlag } from './stopped-directory.js';

export const verifyCommand: Command = {
  use: 'verify --data-dir {data dir}',
  short: 'Checks all files of a stopped member, without changing any',
  flags: [dataDirFlag, walDirFlag],
  async run(args, flags, output) {
    const dataDir = flags.get('data-dir') ?? '';
    const format = flags.get('write-out') ?? '';
    if (args.length > 0) return fail(output, exitCode.badArguments, 'verify takes no arguments, only --data-dir');
    if (dataDir === '') return fail(output, exitCode.badArguments, 'verify requires --data-dir');
    if (format !== 'simple' && format !== 'json')
      return fail(output, exitCode.badFeature, 'verify supports the output formats simple and json');
    const error = await dataDirError(dataDir);
    if (error !== undefined) return fail(output, exitCode.failed, error);
    const line = new ProgressLine(`reading ${dataDir}`);
    const report = verify({ dataDir, walDir: flags.get('wal-dir') ?? '', progress: line.report });
    line.end();
    output.out(
      format === 'json' ? `${visibleJson(JSON.stringify(report))}\n` : reportText(report, directoryFlags(flags)),
    );
    return report.findings.some(isDamage) ? exitCode.failed : 0;
  },
};

const isDamage = ({ severity }: Finding): boolean => severity === 'damage';

function reportText(report: VerifyReport, directories: ShellFlags): string {
  const { findings, owner, firstEntry, lastEntry, values } = report;
  const lines: string[] = [];
  if (owner !== undefined) lines.push(`member ${owner}`);
  if (lastEntry !== undefined) {
    const entries = firstEntry === undefined ? `up to ${lastEntry}` : `${firstEntry} to ${lastEntry}`;
    const stored = values === undefined ? '' : `, applied to the value files up to ${values.applied}`;
    lines.push(`log entries ${entries}${stored}`);
  }
  if (values !== undefined) lines.push(`${values.revisions} stored revisions, the newest is ${values.revision}`);
  for (const { severity, path, what } of findings)
    lines.push(`${severity === 'damage' ? 'DAMAGED' : 'harmless'} ${path}: ${what}`);
  const damages = findings.filter(isDamage);
  if (damages.length === 0) lines.push('no damage found');
  else
    lines.push(
      `${damages.length === 1 ? '1 problem' : `${damages.length} problems`} found`,
      '',
      ...adviceFor(damages, directories),
    );
  return `${lines.map(visibleText).join('\n')}\n`;
}

/** Returns recovery advice, based on which files are damaged. */
function adviceFor(damages: readonly Finding[], directories: ShellFlags): string[] {
  const [log, values] = (['log', 'values'] as const).map((part) => damages.some((each) => each.part === part));
  const rescued =
    log && values
      ? 'whatever can still be read'
      : log
        ? 'everything before the damaged part of the log'
        : 'the values that are still readable';
  const isCatalogDamaged = damages.some(({ path }) => path === catalogIn(dirname(path)));
  return [
    'What to do:',
    '- In a cluster, keep its files and restart it: it repairs itself from its peers. Replace it with quoratectl member',
    '  remove and member add only if the others have a quorum without it.',
    `- If it is the only member, restore its last backup, or save ${rescued}:`,
    `    ${shellCommand('quorateutl snapshot save rescued.db', directories, { 'despite-damage': true })}`,
    ...(isCatalogDamaged
      ? ['  If the catalog cannot be read, that works only while the log still begins at its first entry.']
      : []),
    '  See docs/how-to/recovery.md.',
  ];
}
