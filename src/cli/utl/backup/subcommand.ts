/** What the commands under `quorateutl backup` share: the place as their first argument, and how they fail. */
import { existsSync } from 'node:fs';
import { EncryptionKey } from '../../../backup/format/encryption.js';
import { readKeyFile } from '../../../backup/format/key-file.js';
import type { Repository } from '../../../backup/repository.js';
import type { Choice } from '../../../backup/restore/restore-point.js';
import { faultText } from '../../../base/fault.js';
import type { Parsed } from '../../../base/go-text.js';
import { visibleLines } from '../../../base/visible-text.js';
import { choiceOf, sourceFlags, sourceOf } from '../../backup-flags.js';
import { withRepository } from '../../backup-reading.js';
import { localTimeNote } from '../../backup-time.js';
import type { Command, FlagValues, Output } from '../../command-tree.js';
import { exitCode, failed } from '../failure.js';

export interface Invocation {
  readonly repository: Repository;
  /** The repository has the first. Only a command that declares the flag as a list gets more than one. */
  readonly keys: readonly EncryptionKey[];
  /** The arguments after the place. */
  readonly args: readonly string[];
  readonly flags: FlagValues;
  readonly given: ReadonlySet<string>;
  readonly output: Output;
  /** What `--revision`, `--time` and `--chain` say. */
  readonly choice: Choice;
}

export class BadArguments extends Error {}

export function required<T>(read: Parsed<T>): T {
  if (read.ok) return read.value;
  throw new BadArguments(read.why);
}

/** `use` names each argument in angle brackets. */
export function backupSubcommand(
  about: Omit<Command, 'run'>,
  act: (invocation: Invocation) => Promise<number>,
): Command {
  const names = about.use.match(/<\w+>/g) ?? [];
  const declares = (flag: string) => about.flags.some(({ name }) => name === flag);
  return {
    ...about,
    flags: [...about.flags, ...sourceFlags.filter(({ name }) => !declares(name))],
    async run([place, ...args], flags, output, { given }) {
      try {
        if (place === undefined || args.length !== names.length - 1)
          throw new BadArguments(
            `backup ${about.use.split(' ')[0]} requires ${names.join(' and ')}; a place is a folder or s3://BUCKET/PREFIX`,
          );
        const choice = required(choiceOf(flags, given));
        output.err(localTimeNote(flags.get('time')));
        const source = required(sourceOf(place, flags));
        // The values of a list are joined by commas, which the name of a file may have too.
        const isList = declares('encryption-key-file') && !existsSync(source.keyFile);
        const [keyFile = '', ...more] = isList ? source.keyFile.split(',') : [source.keyFile];
        const otherKeys = more.map((file) => new EncryptionKey(readKeyFile(file)));
        return await withRepository({ ...source, keyFile }, (repository) =>
          act({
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
        return failed(output, code, visibleLines(faultText(cause)));
      }
    },
  };
}
