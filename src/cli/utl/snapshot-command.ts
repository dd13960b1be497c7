/** `quorateutl snapshot`: describes a snapshot file, or creates a data directory from one. */

import { statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { errorText } from '../../base/error-text.js';
import type { Parsed } from '../../base/text/go-text.js';
import { printBytes } from '../../base/text/go-text.js';
import { rejectDatabasePlaceholder } from '../../disk/data-dir/go-data-dir.js';
import { type DatabaseStatus, databaseStatus } from '../../disk/offline/database-status.js';
import { restoreDirectory } from '../../disk/offline/restore-directory.js';
import { checkDigest, digestOf } from '../../disk/snapshot/snapshot-digest.js';
import { BoltError } from '../../formats/bolt/format.js';
import { bumpStep } from '../../mvcc/revision-bump.js';
import type { Command, Output } from '../command-tree.js';
import { bool } from '../flags.js';
import { isFormat } from '../formats.js';
import { table } from '../table.js';
import { exitCode, fail } from './failure.js';
import { bumpText, givenBump, type RestoreTarget, restoreFlags, restoreTarget } from './restore-flags.js';
import { saveCommand } from './save-command.js';

const statusCommand: Command = {
  use: 'status <filename>',
  short: 'Gets backend snapshot status of a given file',
  flags: [bool('skip-hash-check', 'Describe the file even if its checksum is missing or wrong')],
  async run(args, flags, output) {
    const [file] = args;
    if (file === undefined || args.length > 1) {
      return fail(output, exitCode.badArguments, 'snapshot status requires exactly one argument');
    }
    try {
      rejectDatabasePlaceholder(file);
      statSync(file);
    } catch (cause) {
      return fail(output, exitCode.failed, errorText(cause));
    }
    let status: DatabaseStatus;
    const format = flags.get('write-out') ?? '';
    if (!isFormat(format)) return fail(output, exitCode.badFeature, 'unsupported output format');
    try {
      status = databaseStatus(file);
      if (flags.get('skip-hash-check') !== 'true') requireDigest(file);
    } catch (cause) {
      return fail(output, exitCode.failed, damageText(cause));
    }
    if (format === 'protobuf') return fail(output, exitCode.badFeature, 'protobuf not supported as output format');
    output.out(printDatabaseStatus(status, format));
    return 0;
  },
};

/** Throws if a restore would reject the file's checksum. A member's own `snap/db` is no snapshot, and never has one. */
function requireDigest(file: string): void {
  const digest = digestOf(file);
  const isMemberDatabase = basename(file) === 'db' && basename(dirname(resolve(file))) === 'snap';
  if (digest.recorded === undefined && isMemberDatabase) return;
  const problem = checkDigest(digest);
  if (problem === undefined) return;
  const cause = digest.recorded === undefined ? "is truncated, or is a copy of a member's database" : 'is damaged';
  throw new Error(`${problem}\n${file} ${cause}. --skip-hash-check describes it anyway.`);
}

const restoreCommand: Command = {
  use: 'restore <filename> --data-dir {output dir} [options]',
  short: 'Restores an etcd member snapshot to an etcd directory',
  flags: restoreFlags,
  async run(args, flags, output, { given }) {
    const [file] = args;
    if (file === undefined || args.length > 1) {
      return fail(output, exitCode.badArguments, 'snapshot restore requires exactly one argument');
    }
    const bump = givenBump(flags, given);
    if (!bump.ok) return fail(output, exitCode.badArguments, bump.why);
    // The amount is fixed, because members that are restored separately must get the same revision.
    return restore(file, await restoreTarget(flags, given), bump.value ?? bumpStep, output);
  },
};

export const snapshotCommand: Command = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  flags: [],
  commands: [restoreCommand, saveCommand, statusCommand],
};

async function restore(
  file: string,
  target: Parsed<RestoreTarget>,
  bumpRevision: number,
  output: Output,
): Promise<number> {
  if (!target.ok) return fail(output, exitCode.failed, target.why);
  try {
    rejectDatabasePlaceholder(file);
    const error = await restoreDirectory({ ...target.value, file, bumpRevision });
    if (error !== undefined) return fail(output, exitCode.failed, error);
    if (bumpRevision > 0) output.out(bumpText(bumpRevision));
    return 0;
  } catch (cause) {
    return fail(output, exitCode.failed, cause instanceof BoltError ? damageText(cause) : errorText(cause));
  }
}

/** Formats an integrity error. The count is always 1, because the check stops at the first damaged page. */
function damageText(cause: unknown): string {
  if (!(cause instanceof BoltError)) return errorText(cause);
  if (cause.page === undefined) return cause.message;
  return `snapshot file integrity check failed. 1 errors found.\n${cause.message}`;
}

/** Formats the status of a database file as `etcdutl` does. */
function printDatabaseStatus(status: DatabaseStatus, format: string): string {
  const { hash, revision, totalKeys, totalBytes, version } = status;
  if (format === 'json') {
    return `${JSON.stringify({ hash, revision, totalKey: totalKeys, totalSize: totalBytes, version })}\n`;
  }
  if (format === 'fields') {
    const fields = { Hash: hash, Revision: revision, Keys: totalKeys, Size: totalBytes, Version: version };
    return Object.entries(fields)
      .map(([name, value]) => `"${name}" : ${value}\n`)
      .join('');
  }
  const row = [hash.toString(16), String(revision), String(totalKeys), printBytes(totalBytes), version];
  if (format === 'table') return table(['hash', 'revision', 'total keys', 'total size', 'version'], [row]);
  return `${row.join(', ')}\n`;
}
