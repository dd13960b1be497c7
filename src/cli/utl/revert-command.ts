/** `quorateutl revert`: lets etcd start on the data directory of a stopped member. */

import { errorText } from '../../base/error-text.js';
import { Unservable } from '../../base/storage/unservable.js';
import { parseVersion, type Version } from '../../cluster/version.js';
import { exportAndMoveAside, finishRevert, nextRevertStep, revertStateOf } from '../../disk/offline/revert.js';
import type { Command } from '../command-tree.js';
import { text } from '../flags.js';
import { ProgressLine } from '../progress-line.js';
import { withRequirements } from './arguments.js';
import { exitCode, fail } from './failure.js';
import { dataDirFlag, withDataDir } from './stopped-directory.js';

export const revertCommand: Command = {
  use: 'revert --data-dir {data dir} --etcd-version {version}',
  short: "Converts a stopped member's data directory for Go etcd in place, unless it is etcd's already",
  isExtension: true,
  flags: [dataDirFlag, text('etcd-version', 'The version of etcd that will run on it, such as 3.5')],
  run: withRequirements({ flags: ['data-dir', 'etcd-version'], args: 0 }, async (_args, flags, output) => {
    const version = flags.get('etcd-version') ?? '';
    const etcd = parseVersion(version) ?? parseVersion(`${version}.0`);
    if (etcd === undefined) return fail(output, exitCode.badArguments, '--etcd-version must be a version such as 3.5');
    try {
      output.out(await revert(flags.get('data-dir') ?? '', etcd, flags.get('timeout') ?? ''));
      return 0;
    } catch (cause) {
      const advice = cause instanceof Unservable ? `; ${cause.whatToDo}` : '';
      return fail(output, exitCode.failed, errorText(cause) + advice);
    }
  }),
};

async function revert(dataDir: string, etcd: Version, timeout: string): Promise<string> {
  const step = nextRevertStep(revertStateOf(dataDir));
  if (typeof step !== 'string') throw new Error(`${dataDir} ${step.error}; nothing was changed`);
  const done = `etcd can start on ${dataDir}.`;
  if (step === 'finish') finishRevert(dataDir);
  if (step !== 'export') return `${done}\n`;
  const line = new ProgressLine(`converting ${dataDir}`);
  return withDataDir(dataDir, timeout, async () => {
    const { kept, hasV2Store } = await exportAndMoveAside(dataDir, etcd, line.report).finally(() => line.end());
    finishRevert(dataDir);
    const v2 = hasV2Store ? ' It has only the v3 data, because etcd cannot read the v2 keys.' : '';
    return `${done}${v2} Quorate's files are in ${kept}: never start them again, and delete them when the member is healthy.\n`;
  });
}
