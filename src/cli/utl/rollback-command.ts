/** `quorateutl rollback`: lets an older release of Quorate start on the data of a stopped member. */

import { quotaAdvice } from '../../apply/quota.js';
import { errorText } from '../../base/error-text.js';
import { Unservable } from '../../base/storage/unservable.js';
import { type OlderFormat, rollBack, rollBackPlaceholder } from '../../disk/offline/rollback.js';
import type { Command } from '../command-tree.js';
import { text } from '../flags.js';
import { withRequirements } from './arguments.js';
import { exitCode, fail } from './failure.js';
import { ProgressLine } from './progress-line.js';
import { dataDirError, dataDirFlag, walDirFlag, withDataDir } from './stopped-directory.js';

/** The newest release that writes each format. 0.1.0 names a commit, because its earlier build ignores users. */
export const releaseWithFormat: Readonly<Record<OlderFormat, string>> = {
  2: '0.1.0 at commit 9825c776',
  3: '0.2.0',
};
/** The default of `--to-format`. Do not raise it in new releases, because scripts rely on it. */
const defaultFormat = 2;

export const rollbackCommand: Command = {
  use: 'rollback --data-dir {data dir}',
  short: `Lowers the data format of a stopped member, by default for Quorate ${releaseWithFormat[defaultFormat]}`,
  flags: [
    dataDirFlag,
    walDirFlag,
    text(
      'to-format',
      `Target data format: 2 for Quorate ${releaseWithFormat[2]}, 3 for ${releaseWithFormat[3]}, or 4 for 0.3.0 and 0.4.0`,
      String(defaultFormat),
    ),
  ],
  run: withRequirements({ flags: ['data-dir'], args: 0 }, async (_args, flags, output) => {
    const [dataDir, walDir] = [flags.get('data-dir') ?? '', flags.get('wal-dir') ?? ''];
    const format = Number(flags.get('to-format') ?? defaultFormat);
    if (format !== 2 && format !== 3 && format !== 4)
      return fail(output, exitCode.failed, '--to-format must be 2, 3 or 4');
    const error = await dataDirError(dataDir);
    if (error !== undefined) return fail(output, exitCode.failed, error);
    const line = new ProgressLine(`reading ${dataDir}`);
    try {
      if (format === 4) {
        await withDataDir(dataDir, flags.get('timeout') ?? '', async () => rollBackPlaceholder(dataDir));
        output.out(
          `Quorate 0.3.0 and 0.4.0 can start on ${dataDir}. If a newer release starts on it first, repeat this.\n`,
        );
        return 0;
      }
      const sizeBytes = await withDataDir(dataDir, flags.get('timeout') ?? '', () =>
        rollBack({ dataDir, walDir, progress: line.report }, format).finally(() => line.end()),
      );
      output.out(
        sizeBytes !== undefined
          ? `${dataDir} now has data format ${format}. Start Quorate ${releaseWithFormat[format]} on it. A newer release can start on it too, but raises the format again.\n${quotaAdvice(sizeBytes)}`
          : `${dataDir} already has data format ${format} or older, so Quorate ${releaseWithFormat[format]} can start on it.\n`,
      );
      return 0;
    } catch (cause) {
      const advice = cause instanceof Unservable ? `; ${cause.whatToDo}` : '';
      return fail(output, exitCode.failed, errorText(cause) + advice);
    }
  }),
};
