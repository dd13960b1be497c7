/**
 * Writes a file that the user has named. Every tool writes its output through this module.
 *
 * A regular file is written in a scratch folder beside it, then synced and renamed. Overlapping commands therefore
 * share no temporary file, and the name always holds a complete file. A link to a file is replaced, because that file may
 * be an older backup. A pipe or a device receives the bytes as a stream, also through a link, and is never replaced.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { errorText } from '../../base/error-text.js';
import { codeOf, renameNow, syncFile, syncFolderNow } from '../platform.js';
import { makeScratchFolder } from './scratch-folder.js';
import { requireSpace } from './tool-failure.js';

export interface OutputFile {
  write(bytes: Uint8Array): Promise<void>;
  /** Flushes what has been written so far. Does nothing for a stream. */
  sync(): Promise<void>;
  /** Throws unless the disk has space for `bytes`. Does nothing for a stream. */
  requireSpace(bytes: number): void;
}

export interface OutputOptions {
  /** Fails instead of replacing a regular file. */
  readonly keepExisting?: boolean;
  /** Replaces the file that a link leads to, and keeps the link. For a file that the program edits, such as its settings. */
  readonly followLinks?: boolean;
}

/** The named path cannot be written. */
export class OutputError extends Error {
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

const standardOutput = 1;
const standardError = 2;
const fullPipePauseMs = 5;

/** Calls `fill` to write the content. If it rejects, or the process is interrupted, an existing file is unchanged. */
export async function writeOutput<T>(
  path: string,
  fill: (file: OutputFile) => Promise<T>,
  options: OutputOptions = {},
): Promise<T> {
  checkOutput(path, options);
  if (isStream(path)) return writeStream(path, fill);
  const target = targetOf(path, options);
  const folder = dirname(target);
  const scratch = withPathInError(path, () => makeScratchFolder(folder));
  try {
    const tempPath = join(scratch.path, 'output.part');
    const descriptor = fs.openSync(tempPath, 'wx', 0o600);
    let result: T;
    let sizeBytes = 0;
    try {
      result = await fill({
        write(bytes) {
          sizeBytes += bytes.length;
          return writeAll(descriptor, bytes, sizeBytes - bytes.length);
        },
        sync: () => syncFile(descriptor),
        requireSpace: (bytes) => requireSpace(folder, bytes),
      });
      await syncFile(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
    // Check again, because another command may have created the file meanwhile.
    checkOutput(path, options);
    renameNow(tempPath, target);
    syncFolderNow(folder);
    return result;
  } finally {
    scratch.remove();
  }
}

/** Throws if `writeOutput` would reject `path`. Call it before slow work that precedes the writing. */
export function checkOutput(path: string, { keepExisting = false }: OutputOptions = {}): void {
  if (path === '') throw new OutputError('ENOENT', 'the file name is empty');
  const stats = statOf(path);
  if (stats?.isDirectory() || path.endsWith('/') || path.endsWith(sep))
    throw new OutputError('EISDIR', `${path} is a directory: specify a file path`);
  if (!stats?.isCharacterDevice() && leadsTo(path, standardError))
    throw new OutputError(
      'EINVAL',
      `${path} is also standard error, so messages would ruin it: redirect them elsewhere`,
    );
  if (keepExisting && stats !== undefined && !isStream(path)) throw new OutputError('EEXIST', `${path} already exists`);
}

/** Whether `path` leads to standard output. The command must then print its messages elsewhere. */
export const isStandardOutput = (path: string): boolean => leadsTo(path, standardOutput);

function leadsTo(path: string, descriptor: number): boolean {
  const [stats, own] = [statOf(path), fs.fstatSync(descriptor, { bigint: true })];
  return stats !== undefined && stats.ino !== 0n && stats.ino === own.ino && stats.dev === own.dev;
}

/** The folder for the working files of a command that writes to `path`. */
export const workFolderOf = (path: string): string => (isStream(path) ? tmpdir() : dirname(targetOf(path, {})));

/** Whether `path` exists, and is written in place. */
export const isStream = (path: string): boolean => statOf(path)?.isFile() === false || isStandardOutput(path);

function statOf(path: string): fs.BigIntStats | undefined {
  return withPathInError(path, () => fs.statSync(path, { bigint: true, throwIfNoEntry: false }));
}

async function writeStream<T>(path: string, fill: (file: OutputFile) => Promise<T>): Promise<T> {
  // Standard output is not opened again, because that fails for a socket, and loses the position in a file.
  const descriptor = isStandardOutput(path) ? standardOutput : await promisify(fs.open)(path, fs.constants.O_WRONLY);
  try {
    const result = await fill({ write: (bytes) => writeAll(descriptor, bytes), async sync() {}, requireSpace() {} });
    const stats = fs.fstatSync(descriptor);
    if (stats.isFile() || stats.isBlockDevice()) await syncFile(descriptor);
    return result;
  } finally {
    if (descriptor !== standardOutput) fs.closeSync(descriptor);
  }
}

/** Writes at `offset`, or else at the descriptor's own position. */
async function writeAll(descriptor: number, bytes: Uint8Array, offset?: number): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    const position = offset === undefined ? null : offset + at;
    try {
      at += await new Promise<number>((resolve, reject) =>
        fs.write(descriptor, bytes, at, bytes.length - at, position, (error, n) =>
          error ? reject(error) : resolve(n),
        ),
      );
    } catch (cause) {
      if (codeOf(cause) !== 'EAGAIN') throw cause;
      await sleep(fullPipePauseMs);
    }
  }
}

/** The name that the new file gets. */
function targetOf(path: string, { followLinks = false }: OutputOptions): string {
  const chain = linkChainOf(path);
  // A name such as `/dev/fd/3` stands for a file that the shell has opened for this command.
  const namesDescriptor = chain.some((link) => /^\/proc\/.*\/fd$/.test(dirname(link)));
  return followLinks || namesDescriptor ? (chain.at(-1) ?? chain[0]) : chain[0];
}

/** `path`, and each name that it leads to, even if the last one does not exist yet. `statOf` has ruled out a loop. */
function linkChainOf(path: string): [string, ...string[]] {
  const folder = withPathInError(path, () => fs.realpathSync.native(dirname(path)));
  const own = join(folder, basename(path));
  if (!fs.lstatSync(own, { throwIfNoEntry: false })?.isSymbolicLink()) return [own];
  const target = fs.readlinkSync(own);
  // `join` would remove a `..` without regard to the links before it.
  const next = isAbsolute(target) ? target : `${folder}${sep}${target}`;
  return [own, ...(fs.existsSync(dirname(next)) ? linkChainOf(next) : [next])];
}

/** Reports a failure under the name that the user gave, instead of a temporary one. */
function withPathInError<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw new OutputError(codeOf(cause), `could not open ${path} (${errorText(cause).replace(/.*: /, '')})`);
  }
}
