/**
 * A log file. If another program such as logrotate moves it away, a new one is opened within a second. With
 * `--enable-log-rotation`, the file is rotated here.
 */
import { close, fstatSync, mkdirSync, open, openSync, type Stats } from 'node:fs';
import { chown, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { performance } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { faultText } from '../../base/fault.js';
import { rename } from '../../disk/platform.js';
import type { OpenFile } from './log-writer.js';
import type { OldLogFiles } from './old-log-files.js';

const openFile = promisify<string, string, number, number>(open);
const closeFile = promisify(close);

const lookEveryMs = 1000;
/** After a failure, rotation is not tried again for this long. */
const rotateAgainMs = 60_000;
/** Modes of new files. Sources: zap, and lumberjack for files that are rotated. */
const plainMode = 0o666;
const rotatedMode = 0o600;

export class LogFile implements OpenFile {
  fd: number;
  size: number;
  readonly #path: string;
  readonly #old: OldLogFiles | undefined;
  readonly #failed: (error: string) => void;
  #inode: number;
  #lookAtMs = 0;
  #rotateAtMs = 0;

  /** Throws if the file cannot be opened. `failed` gets the reason if the file cannot be rotated. */
  constructor(path: string, old: OldLogFiles | undefined, failed: (error: string) => void) {
    this.#path = path;
    this.#old = old;
    this.#failed = failed;
    if (old !== undefined) mkdirSync(dirname(path), { recursive: true });
    this.fd = openSync(path, 'a', old === undefined ? plainMode : rotatedMode);
    const { size, ino } = fstatSync(this.fd);
    this.size = size;
    this.#inode = ino;
    void old?.tidy();
  }

  prepare(bytes: number): Promise<void> | undefined {
    const nowMs = performance.now();
    const mustRotate = this.#isFull(bytes) && nowMs >= this.#rotateAtMs;
    return nowMs >= this.#lookAtMs || mustRotate ? this.#look(nowMs, bytes) : undefined;
  }

  reopen(): void {
    this.#lookAtMs = 0;
  }

  #isFull(bytes: number): boolean {
    return this.#old !== undefined && this.size > 0 && this.size + bytes > this.#old.rotation.bytesMax;
  }

  /** Reopens the file if it was moved, and rotates it if it is full. */
  async #look(nowMs: number, bytes: number): Promise<void> {
    this.#lookAtMs = nowMs + lookEveryMs;
    const there = await stat(this.#path).catch(() => undefined);
    if (there?.ino === this.#inode) this.size = there.size;
    // If no new file can be opened, lines still go to the old one.
    else await this.#open(there).catch(() => {});
    if (this.#old !== undefined && there !== undefined && this.#isFull(bytes)) await this.#rotate(this.#old, there);
  }

  async #rotate(old: OldLogFiles, before: Stats): Promise<void> {
    try {
      await rename(this.#path, old.nameAt(new Date()));
      await this.#open(before);
      void old.tidy();
    } catch (cause) {
      this.#rotateAtMs = performance.now() + rotateAgainMs;
      this.#failed(faultText(cause));
    }
  }

  /** Opens the log file. If it has to be created, it inherits the mode and owner of `before`. */
  async #open(before: Stats | undefined): Promise<void> {
    const fd = await openFile(
      this.#path,
      'a',
      (before?.mode ?? (this.#old === undefined ? plainMode : rotatedMode)) & plainMode,
    );
    const { size, ino, uid, gid } = fstatSync(fd);
    if (before !== undefined && (uid !== before.uid || gid !== before.gid))
      await chown(this.#path, before.uid, before.gid).catch(() => {});
    const left = this.fd;
    this.fd = fd;
    this.size = size;
    this.#inode = ino;
    await closeFile(left);
  }
}
