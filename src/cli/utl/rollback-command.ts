/** `quorateutl rollback`: lets the previous release of Quorate start on the data of a stopped member. */
import { faultText } from '../../base/fault.js';
import { previousFormat, rollBack } from '../../disk/offline/rollback.js';
import type { Command } from '../command-tree.js';
import { demanding } from './arguments.js';
import { exitCode, failed } from './failure.js';
import { ProgressLine } from './progress-line.js';
import { dataDirFlag, refusalOf, walDirFlag, withDataDir } from './stopped-directory.js';

export const rollbackCommand: Command = {
  use: 'rollback --data-dir {data dir}',
  short: 'Lowers the data format of a stopped member, so that Quorate 0.1.0 can start on it',
  flags: [dataDirFlag, walDirFlag],
  run: demanding({ flags: ['data-dir'], args: 0 }, async (_args, flags, output) => {
    const [dataDir, walDir] = [flags.get('data-dir') ?? '', flags.get('wal-dir') ?? ''];
    const refusal = await refusalOf(dataDir);
    if (refusal !== undefined) return failed(output, exitCode.failed, refusal);
    const line = new ProgressLine(`reading ${dataDir}`);
    try {
      const isChanged = await withDataDir(dataDir, flags.get('timeout') ?? '', () =>
        rollBack({ dataDir, walDir, progress: line.report }).finally(() => line.end()),
      );
      output.out(
        isChanged
          ? `${dataDir} now has data format ${previousFormat}. Start Quorate 0.1.0 on it; a newer version raises the format again.\n`
          : `${dataDir} has data format ${previousFormat} or older already.\n`,
      );
      return 0;
    } catch (cause) {
      return failed(output, exitCode.failed, faultText(cause));
    }
  }),
};
