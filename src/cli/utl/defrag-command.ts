/** `quorateutl defrag`: returns the space of deleted data to the file system while the member is stopped. */
import { statSync } from 'node:fs';
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import { databaseIn, isGoDataDir } from '../../disk/data-dir/go-data-dir.js';
import { valuesFolderOf } from '../../disk/data-dir/layout.js';
import { rewriteDatabase } from '../../disk/offline/rewritten-database.js';
import { openStoppedValues } from '../../disk/offline/scratch-values.js';
import { rejectOnWriteFailure } from '../../disk/offline/tool-failure.js';
import { defragment } from '../../disk/values/defragmentation.js';
import type { Command } from '../command-tree.js';
import { text } from '../flags.js';
import { ProgressLine } from '../progress-line.js';
import { withRequirements } from './arguments.js';
import { exitCode, fail } from './failure.js';
import { withDataDir } from './stopped-directory.js';

export const defragCommand: Command = {
  use: 'defrag',
  short: 'Defragments the storage of the etcd',
  flags: [text('data-dir', 'Required. Defragments a data directory not in use by etcd.')],
  run: withRequirements({ flags: ['data-dir'], args: 0 }, async (_args, flags, output) => {
    const dataDir = flags.get('data-dir') ?? '';
    try {
      await withDataDir(dataDir, flags.get('timeout') ?? '', defragmentStopped);
      return 0;
    } catch (cause) {
      return fail(output, exitCode.failed, `Failed to defragment etcd data[${dataDir}] (${errorText(cause)})`);
    }
  }),
};

async function defragmentStopped(dataDir: string, log: Logger): Promise<void> {
  if (isGoDataDir(dataDir)) {
    defragmentDatabase(databaseIn(dataDir), log);
    return;
  }
  const values = openStoppedValues(dataDir);
  const path = valuesFolderOf(dataDir);
  const failure = await rejectOnWriteFailure(
    () => new Promise<string | undefined>((done) => defragment({ values, path, log }, done)),
  );
  await values.close();
  if (failure !== undefined) throw new Error(failure);
}

function defragmentDatabase(path: string, log: Logger): void {
  const startedMs = performance.now();
  const before = statSync(path).size;
  log.info('defragmenting', { path, 'current-db-size-bytes': before, 'current-db-size': printBytes(before) });
  const line = new ProgressLine(`writing ${path}`);
  rewriteDatabase(path, line.report);
  line.end();
  const size = statSync(path).size;
  log.info('finished defragmenting directory', {
    path,
    'current-db-size-bytes-diff': size - before,
    'current-db-size-bytes': size,
    'current-db-size': printBytes(size),
    took: printDuration(performance.now() - startedMs),
  });
}
