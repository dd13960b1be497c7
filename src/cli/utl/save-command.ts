/** `quorateutl snapshot save`: creates a snapshot from the files of a stopped member. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { printBytes } from '../../base/text/go-text.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { OutputError } from '../../disk/offline/output-file.js';
import { type RescueResult, rescue } from '../../disk/offline/rescue.js';
import { diskWriteErrorOf } from '../../disk/offline/tool-failure.js';
import type { Command } from '../command-tree.js';
import { bool } from '../flags.js';
import { ProgressLine } from '../progress-line.js';
import { reportOfOutput } from '../standard-output.js';
import { exitCode, fail } from './failure.js';
import { dataDirError, dataDirFlag, directoryFlags, walDirFlag } from './stopped-directory.js';

export const saveCommand: Command = {
  use: 'save <filename> --data-dir {data dir}',
  short: 'Saves a snapshot from the files of a stopped member',
  flags: [
    dataDirFlag,
    walDirFlag,
    bool('despite-damage', 'Salvage the readable parts of damaged files, and list what is lost'),
  ],
  async run(args, flags, output) {
    const [file] = args;
    const dataDir = flags.get('data-dir') ?? '';
    if (file === undefined || args.length > 1)
      return fail(output, exitCode.badArguments, 'snapshot save requires exactly one argument');
    if (dataDir === '')
      return fail(
        output,
        exitCode.badArguments,
        'snapshot save requires --data-dir: it works on a stopped member. Use quoratectl snapshot save for a running one',
      );
    const error = await dataDirError(dataDir);
    if (error !== undefined) return fail(output, exitCode.failed, error);
    if (existsSync(file) && statSync(file).isDirectory())
      return fail(
        output,
        exitCode.failed,
        `${file} is a directory: specify a file, such as ${join(file, 'backup.db')}`,
      );
    const line = new ProgressLine(`writing ${file}`);
    const despiteDamage = flags.get('despite-damage') === 'true';
    try {
      const saved = await rescue({
        dataDir,
        walDir: flags.get('wal-dir') ?? '',
        file,
        despiteDamage,
        progress: line.report,
      });
      line.end();
      reportOfOutput(output, file, `${summaryOf(file, saved)}\n`);
      return 0;
    } catch (cause) {
      line.end();
      const writeError = diskWriteErrorOf(file, cause);
      if (writeError !== undefined) return fail(output, exitCode.failed, writeError.message);
      // System errors other than EIO do not indicate damage, so they get no advice.
      const isSystemError =
        cause instanceof Error &&
        ('syscall' in cause || cause instanceof OutputError) &&
        !cause.message.startsWith('EIO');
      const advice =
        despiteDamage || isSystemError
          ? ''
          : `\n${shellCommand('quorateutl verify', directoryFlags(flags))} lists all damage. --despite-damage saves what can be read.`;
      return fail(output, exitCode.failed, `${errorText(cause)}${advice}`);
    }
  },
};

function summaryOf(file: string, { revision, sizeBytes, index, omitted, lost, risks }: RescueResult): string {
  const lines = [
    `Snapshot saved at ${file}`,
    `revision ${revision}, ${printBytes(sizeBytes)}, everything up to log entry ${index}`,
  ];
  if (omitted > 0)
    lines.push(`${omitted} later entries are omitted, because they begin with an uncommitted removal of this member`);
  if (risks.length > 0) lines.push('may be wrong:', ...risks.map((what) => `  ${what}`));
  if (lost.length > 0) lines.push('could not be read:', ...lost.map((what) => `  ${what}`));
  return lines.join('\n');
}
