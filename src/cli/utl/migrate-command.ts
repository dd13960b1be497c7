/** `quorateutl migrate`: lets an older or a newer server start on the data of a stopped member. */
import { errorText } from '../../base/error-text.js';
import { type Parsed, parsed, parseFailure, quote } from '../../base/text/go-text.js';
import { compareVersions, type Version } from '../../cluster/version.js';
import { migrateStorage, oldestStorage } from '../../disk/offline/storage-version.js';
import type { Command } from '../command-tree.js';
import { bool, text } from '../flags.js';
import { withRequirements } from './arguments.js';
import { exitCode, fail } from './failure.js';
import { withDataDir } from './stopped-directory.js';

export const migrateCommand: Command = {
  use: 'migrate',
  short: 'Migrates schema of etcd data dir files to make them compatible with different etcd version',
  flags: [
    text('data-dir', 'Path to the etcd data dir'),
    text(
      'target-version',
      'Target etcd version to migrate contents of data dir. Minimal value 3.5. Format "X.Y" for example 3.6.',
    ),
    bool('force', 'Ignore migration failure and forcefully override storage version. Not recommended.'),
  ],
  run: withRequirements({ flags: ['data-dir', 'target-version'], args: 0 }, async (_args, flags, output) => {
    const target = targetOf(flags.get('target-version') ?? '');
    if (!target.ok) return fail(output, exitCode.badArguments, target.why);
    const force = flags.get('force') === 'true';
    try {
      const error = await withDataDir(flags.get('data-dir') ?? '', flags.get('timeout') ?? '', (dataDir, log) =>
        migrateStorage({ dataDir, target: target.value, force, log }),
      );
      return error === undefined ? 0 : fail(output, exitCode.failed, error);
    } catch (cause) {
      return fail(output, exitCode.failed, errorText(cause));
    }
  }),
};

function targetOf(text: string): Parsed<Version> {
  if (text.split('.').length !== 2)
    return parseFailure(`wrong target version format, expected "X.Y", got ${quote(text)}`);
  // Strip any pre-release or build suffix.
  const [core = ''] = `${text}.0`.split(/[+-]/);
  const parts = core.split('.');
  if (parts.length < 3) return parseFailure(`failed to parse target version: ${core} is not in dotted-tri format`);
  const wrong = parts.find((part) => !/^\d+$/.test(part));
  if (wrong !== undefined)
    return parseFailure(`failed to parse target version: strconv.ParseInt: parsing ${quote(wrong)}: invalid syntax`);
  const [major, minor] = parts.map(Number) as [number, number];
  const target = { major, minor, patch: 0 };
  if (compareVersions(target, oldestStorage) >= 0) return parsed(target);
  return parseFailure(`target version ${quote(`${major}.${minor}`)} not supported. Minimal "3.5"`);
}
