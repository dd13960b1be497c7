/** `quorateutl adopt` and `quorateutl export`: convert a member's data directory from etcd to Quorate, and back. */

import { quotaAdvice } from '../../apply/quota.js';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { visibleText } from '../../base/text/visible-text.js';
import { shortVersion } from '../../cluster/version.js';
import {
  adopt,
  type ConvertedDirectory,
  type ConvertOptions,
  exportDirectory,
} from '../../disk/offline/converted-directory.js';
import type { Command, CommandFlag } from '../command-tree.js';
import { bool, text } from '../flags.js';
import { ProgressLine } from '../progress-line.js';
import { exitCode, fail } from './failure.js';
import { dataDirError, walDirFlag } from './stopped-directory.js';

export const adoptCommand = convertCommand({
  name: 'adopt',
  short: 'Converts the data directory of a stopped Go etcd for Quorate',
  program: 'quorate',
  convert: adopt,
  flags: [bool('enable-v2', 'Keep the keys and users of the v2 API')],
});

export const exportCommand = convertCommand({
  name: 'export',
  short: 'Converts the data directory of a stopped Quorate member for Go etcd',
  program: 'etcd',
  convert: exportDirectory,
  flags: [],
});

interface Conversion {
  readonly name: string;
  readonly short: string;
  /** The program that can run on the converted directory. */
  readonly program: string;
  readonly flags: readonly CommandFlag[];
  readonly convert: (options: ConvertOptions) => Promise<ConvertedDirectory>;
}

function convertCommand({ name, short, program, convert, flags }: Conversion): Command {
  return {
    use: `${name} <data dir> --data-dir {output dir}`,
    short,
    flags: [text('data-dir', 'Path to the output data directory'), walDirFlag, ...flags],
    async run(args, flags, output) {
      const [from] = args;
      const to = flags.get('data-dir') ?? '';
      if (from === undefined || args.length > 1)
        return fail(
          output,
          exitCode.badArguments,
          `${name} requires exactly one argument, the data directory of a stopped member`,
        );
      if (to === '') return fail(output, exitCode.badArguments, `${name} requires --data-dir, the directory to create`);
      const error = await dataDirError(from);
      if (error !== undefined) return fail(output, exitCode.failed, error);
      const line = new ProgressLine(`writing ${to}`);
      try {
        const { identity, applied, last, clusterVersion, hasV2Store, sizeBytes } = await convert({
          from,
          walDir: flags.get('wal-dir') ?? '',
          to,
          progress: line.report,
          servesV2: flags.get('enable-v2') === 'true',
        });
        line.end();
        const omitsV2 = program === 'etcd' && hasV2Store;
        const rest = last > applied ? `, and applies log entries ${applied + 1} to ${last} when it starts` : '';
        output.out(
          `${to} now contains member ${idToHex(identity.memberId)} with ${omitsV2 ? 'its v3' : 'all its'} data${rest}\n`,
        );
        // Allow 50% extra, because etcd's file has partly empty pages.
        if (program === 'etcd') output.out(quotaAdvice(1.5 * sizeBytes));
        if (omitsV2)
          output.out(
            'etcd cannot read the Quorate v2 store: copy its keys while this member is running. See docs/reference/v2.md.\n',
          );
        const except = flags.get('wal-dir')
          ? ', but without --wal-dir, because the WAL is now inside the data directory'
          : '';
        output.out(`Start it with its previous flags${except}: ${shellCommand(program, { 'data-dir': to })} ...\n`);
        if (program === 'etcd' && clusterVersion !== undefined)
          output.out(`Use etcd ${visibleText(shortVersion(clusterVersion))} or later, to match the cluster version.\n`);
        output.out(`Never start ${from} again after that: the cluster would see two members with the same ID.\n`);
        return 0;
      } catch (cause) {
        line.end();
        const advice = cause instanceof Unservable ? `; ${cause.whatToDo}` : '';
        return fail(output, exitCode.failed, errorText(cause) + advice);
      }
    },
  };
}
