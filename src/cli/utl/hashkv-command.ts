/** `quorateutl hashkv`: hashes the key history in a database, for comparison with a running member. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { databaseIn, rejectDatabasePlaceholder } from '../../disk/data-dir/go-data-dir.js';
import { databaseHash, hashErrorText } from '../../disk/offline/database-hash.js';
import { hashStoppedMember } from '../../disk/offline/rescue.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import type { ErrorName } from '../../wire/errors.js';
import type { Command } from '../command-tree.js';
import { int } from '../flags.js';
import { isFormat } from '../formats.js';
import { table } from '../table.js';
import { withRequirements } from './arguments.js';
import { exitCode, fail } from './failure.js';
import { dataDirError } from './stopped-directory.js';

export const hashkvCommand: Command = {
  use: 'hashkv <filename>',
  short: 'Prints the KV history hash of a given file',
  flags: [int('rev', 'maximum revision to hash (default: latest revision)')],
  run: withRequirements({ args: 1 }, async ([path = ''], flags, output) => {
    const format = flags.get('write-out') ?? '';
    if (!isFormat(format)) return fail(output, exitCode.badFeature, 'unsupported output format');
    let hash: KvHash | ErrorName;
    try {
      const revision = Number(flags.get('rev'));
      rejectDatabasePlaceholder(path);
      if (!isDataDir(path)) hash = databaseHash(path, revision);
      else {
        const error = await dataDirError(path);
        if (error !== undefined) return fail(output, exitCode.failed, error);
        hash = await hashStoppedMember(path, revision);
      }
    } catch (cause) {
      return fail(output, exitCode.failed, errorText(cause));
    }
    if (typeof hash === 'string') return fail(output, exitCode.failed, hashErrorText(hash));
    if (format === 'protobuf') return fail(output, exitCode.badFeature, 'protobuf not supported as output format');
    output.out(hashText(hash, format));
    return 0;
  }),
};

/** Whether `path` is a data directory. Throws if it does not exist. */
function isDataDir(path: string): boolean {
  return statSync(path).isDirectory() && (existsSync(join(path, 'member')) || existsSync(databaseIn(path)));
}

function hashText({ hash, revision, compactRevision }: KvHash, format: string): string {
  if (format === 'json') return `${JSON.stringify({ hash, hashRevision: revision, compactRevision })}\n`;
  if (format === 'fields')
    return `"Hash" : ${hash}\n"Hash revision" : ${revision}\n"Compact revision" : ${compactRevision}\n`;
  const row = [hash, revision, compactRevision].map(String);
  return format === 'table' ? table(['hash', 'hash revision', 'compact revision'], [row]) : `${row.join(', ')}\n`;
}
