/**
 * A log file. If another program such as logrotate moves it away, a new one is opened within a second. With
 * `--enable-log-rotation`, the file is rotated here.
 */
import { close, fstatSync, mkdirSync, open, openSync, type Stats } from 'node:fs';
import { chown, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { performance } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { errorText } from '../../base/error-text.js';
import { rename } from '../../disk/platform.js';
import type { OpenFile } from './log-writer.js';
import type { OldLogFiles } from './old-log-files.js';

const openFile = promisify<string, string, number, number>(open);
const closeFile = promisify(close);

const checkIntervalMs = 1000;
/** After a failure, rotation is not tried again for this long. */
const rotateRetryMs = 60_000;
/** Permissions of new log files: zap's without rotation, and lumberjack's with it. */
const defaultMode = 0o666;
const rotatedMode = 0o600;

export class LogFile implements OpenFile {
  fd: number;
  size: number;
  readonly #path: string;
  readonly #oldFiles: OldLogFiles | undefined;
  readonly #onError: (error: string) => void;
  #inode: number;
  #nextCheckMs = 0;
  #rotateAtMs = 0;

  /** Throws if the file cannot be opened. `onError` gets the reason if the file cannot be rotated. */
  constructor(path: string, oldFiles: OldLogFiles | undefined, onError: (error: string) => void) {
    this.#path = path;
    this.#oldFiles = oldFiles;
    this.#onError = onError;
    if (oldFiles !== undefined) mkdirSync(dirname(path), { recursive: true });
    this.fd = openSync(path, 'a', oldFiles === undefined ? defaultMode : rotatedMode);
    const { size, ino } = fstatSync(this.fd);
    this.size = size;
    this.#inode = ino;
    void oldFiles?.prune();
  }

  prepare(bytes: number): Promise<void> | undefined {
    const nowMs = performance.now();
    const mustRotate = this.#isFull(bytes) && nowMs >= this.#rotateAtMs;
    return nowMs >= this.#nextCheckMs || mustRotate ? this.#reopenOrRotate(nowMs, bytes) : undefined;
  }

  reopen(): void {
    this.#nextCheckMs = 0;
  }

  #isFull(bytes: number): boolean {
    return this.#oldFiles !== undefined && this.size > 0 && this.size + bytes > this.#oldFiles.rotation.bytesMax;
  }

  /** Reopens the file if it was moved, and rotates it if it is full. */
  async #reopenOrRotate(nowMs: number, bytes: number): Promise<void> {
    this.#nextCheckMs = nowMs + checkIntervalMs;
    const stats = await stat(this.#path).catch(() => undefined);
    if (stats?.ino === this.#inode) this.size = stats.size;
    // If no new file can be opened, lines still go to the old one.
    else await this.#open(stats).catch(() => {});
    if (this.#oldFiles !== undefined && stats !== undefined && this.#isFull(bytes))
      await this.#rotate(this.#oldFiles, stats);
  }

  async #rotate(oldFiles: OldLogFiles, before: Stats): Promise<void> {
    try {
      await rename(this.#path, oldFiles.nameAt(new Date()));
      await this.#open(before);
      void oldFiles.prune();
    } catch (cause) {
      this.#rotateAtMs = performance.now() + rotateRetryMs;
      this.#onError(errorText(cause));
    }
  }

  /** Opens the log file. If it has to be created, it inherits the mode and owner of `before`. */
  async #open(before: Stats | undefined): Promise<void> {
    const fd = await openFile(
      this.#path,
      'a',
      (before?.mode ?? (this.#oldFiles === undefined ? defaultMode : rotatedMode)) & defaultMode,
    );
    const { size, ino, uid, gid } = fstatSync(fd);
    if (before !== undefined && (uid !== before.uid || gid !== before.gid))
      await chown(this.#path, before.uid, before.gid).catch(() => {});
    const oldFd = this.fd;
    this.fd = fd;
    this.size = size;
    this.#inode = ino;
    await closeFile(oldFd);
  }
}
