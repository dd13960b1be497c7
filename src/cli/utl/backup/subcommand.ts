/** Shared argument parsing and error handling for the `quorateutl backup` subcommands. */
import { existsSync } from 'node:fs';
import { EncryptionKey } from '../../../backup/format/encryption.js';
import { readKeyFile } from '../../../backup/format/key-file.js';
import type { Repository } from '../../../backup/repository.js';
import type { RestoreChoice } from '../../../backup/restore/restore-point.js';
import { errorText } from '../../../base/error-text.js';
import type { Parsed } from '../../../base/text/go-text.js';
import { visibleLines } from '../../../base/text/visible-text.js';
import { parsePointFlags, sourceFlags, sourceOf } from '../../backup-flags.js';
import { withRepository } from '../../backup-reading.js';
import { localTimeNote } from '../../backup-time.js';
import type { Command, FlagValues, Output } from '../../command-tree.js';
import { exitCode, fail } from '../failure.js';

export interface Invocation {
  readonly repository: Repository;
  /** The encryption keys. `repository` uses the first. There are several only if the command's key flag is repeatable. */
  readonly keys: readonly EncryptionKey[];
  /** The arguments after the backup location. */
  readonly args: readonly string[];
  readonly flags: FlagValues;
  readonly given: ReadonlySet<string>;
  readonly output: Output;
  /** The restore point selected by `--revision`, `--time` and `--chain`. */
  readonly choice: RestoreChoice;
}

export class BadArguments extends Error {}

export function orThrow<T>(read: Parsed<T>): T {
  if (read.ok) return read.value;
  throw new BadArguments(read.why);
}

/** Creates a subcommand. Its required arguments are the `<placeholders>` in `spec.use`. */
export function backupSubcommand(
  spec: Omit<Command, 'run'>,
  action: (invocation: Invocation) => Promise<number>,
): Command {
  const names = spec.use.match(/<\w+>/g) ?? [];
  const declares = (flag: string) => spec.flags.some(({ name }) => name === flag);
  return {
    ...spec,
    flags: [...spec.flags, ...sourceFlags.filter(({ name }) => !declares(name))],
    async run([location, ...args], flags, output, { given }) {
      try {
        if (location === undefined || args.length !== names.length - 1)
          throw new BadArguments(
            `backup ${spec.use.split(' ')[0]} requires ${names.join(' and ')}; a location is a directory or s3://BUCKET/PREFIX`,
          );
        const choice = orThrow(parsePointFlags(flags, given));
        output.err(localTimeNote(flags.get('time')));
        const source = orThrow(sourceOf(location, flags));
        // Repeated flags are joined by commas, but a file name may contain commas too, so try it as a path first.
        const isList = declares('encryption-key-file') && !existsSync(source.keyFile);
        const [keyFile = '', ...more] = isList ? source.keyFile.split(',') : [source.keyFile];
        const otherKeys = more.map((file) => new EncryptionKey(readKeyFile(file)));
        return await withRepository({ ...source, keyFile }, (repository) =>
          action({
            repository,
            keys: repository.key ? [repository.key, ...otherKeys] : otherKeys,
            args,
            flags,
            given,
            output,
            choice,
          }),
        );
      } catch (cause) {
        const code = cause instanceof BadArguments ? exitCode.badArguments : exitCode.failed;
        return fail(output, code, visibleLines(errorText(cause)));
      }
    },
  };
}
