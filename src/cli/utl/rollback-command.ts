/** `quorateutl rollback`: lets the previous release of Quorate start on the data of a stopped member. */

import { quotaAdvice } from '../../apply/quota.js';
import { faultText } from '../../base/fault.js';
import { rollBack } from '../../disk/offline/rollback.js';
import type { Command } from '../command-tree.js';
import { text } from '../flags.js';
import { withRequirements } from './arguments.js';
import { exitCode, failed } from './failure.js';
import { ProgressLine } from './progress-line.js';
import { dataDirError, dataDirFlag, walDirFlag, withDataDir } from './stopped-directory.js';

export const rollbackCommand: Command = {
  use: 'rollback --data-dir {data dir}',
  short: 'Lowers the data format of a stopped member, so that Quorate 0.1.0 or 0.2.0 can start on it',
  flags: [
    dataDirFlag,
    walDirFlag,
    text('to-format', 'Target data format: 3 for Quorate 0.2.0, or 2 for both 0.1.0 and 0.2.0', '2'),
  ],
  run: withRequirements({ flags: ['data-dir'], args: 0 }, async (_args, flags, output) => {
    const [dataDir, walDir] = [flags.get('data-dir') ?? '', flags.get('wal-dir') ?? ''];
    const format = Number(flags.get('to-format') ?? 2);
    if (format !== 2 && format !== 3) return failed(output, exitCode.failed, '--to-format must be 2 or 3');
    const refusal = await dataDirError(dataDir);
    if (refusal !== undefined) return failed(output, exitCode.failed, refusal);
    const line = new ProgressLine(`reading ${dataDir}`);
    try {
      const sizeBytes = await withDataDir(dataDir, flags.get('timeout') ?? '', () =>
        rollBack({ dataDir, walDir, progress: line.report }, format).finally(() => line.end()),
      );
      output.out(
        sizeBytes !== undefined
          ? `${dataDir} now has data format ${format}. Start Quorate ${format === 2 ? '0.1.0 or ' : ''}0.2.0 on it; a newer version raises the format again.\n${quotaAdvice(sizeBytes)}`
          : `${dataDir} already has data format ${format} or older.\n`,
      );
      return 0;
    } catch (cause) {
      return failed(output, exitCode.failed, faultText(cause));
    }
  }),
};
