/**
 * Writes lines to a file in the background, one write at a time. On a busy disk, even a small write can take seconds,
 * and a member that waited for it would miss its heartbeats.
 *
 * As a result, a killed process loses the lines of its last turn. On any other exit, `flush` writes them.
 */

import { fstatSync, write, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { errorText } from '../../base/error-text.js';
import { bufferBytesMax, type DroppedLines, type Sink } from './log-sink.js';

const writeBytes = promisify(write);
/** How long to wait at exit for the last background write. */
const exitWaitMs = 1000;
const pollMs = 1;

export interface OpenFile {
  readonly fd: number;
  size: number;
  /** Called before each write. It may reopen or rotate the file, and returns a promise if the write must wait. */
  prepare?(bytes: number): Promise<void> | undefined;
  reopen?(): void;
}

export class LogWriter implements Sink {
  readonly reopen: (() => void) | undefined;
  readonly #file: OpenFile;
  readonly #dropped: DroppedLines;
  readonly #batchMs: number;
  #pending: string[] = [];
  #pendingBytes = 0;
  #busy = false;
  #inFlightBytes = 0;
  /** True if a full disk left a partial line at the end of the file. */
  #hasPartialLine = false;

  /** Each write first waits `batchMs` for more lines. */
  constructor(file: OpenFile, dropped: DroppedLines, batchMs = 0) {
    this.#batchMs = batchMs;
    this.#file = file;
    this.#dropped = dropped;
    this.reopen = file.reopen?.bind(file);
  }

  write(line: string): void {
    if (this.#pendingBytes > bufferBytesMax) return this.#dropped.add(1);
    this.#pending.push(line);
    this.#pendingBytes += line.length;
    if (!this.#busy) void this.#writeAll();
  }

  flush(): void {
    this.#awaitWrite();
    if (this.#pending.length === 0) return;
    const { bytes } = this.#take();
    try {
      writeSync(this.#file.fd, bytes);
    } catch {
      // The log itself has failed, so the error cannot be reported.
    }
  }

  async #writeAll(): Promise<void> {
    this.#busy = true;
    while (this.#pending.length > 0) {
      if (this.#batchMs > 0) await sleep(this.#batchMs);
      const preparation = this.#file.prepare?.(this.#pendingBytes);
      if (preparation !== undefined) await preparation;
      const { lines, bytes } = this.#take();
      try {
        await this.#append(bytes);
        this.#dropped.flush();
      } catch (cause) {
        this.#dropped.add(lines, errorText(cause));
      }
      this.#inFlightBytes = 0;
    }
    this.#busy = false;
  }

  #take(): { readonly lines: number; readonly bytes: Buffer } {
    const lines = this.#pending;
    this.#pending = [];
    this.#pendingBytes = 0;
    return { lines: lines.length, bytes: Buffer.from((this.#hasPartialLine ? '\n' : '') + lines.join('')) };
  }

  async #append(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      this.#inFlightBytes = bytes.length - at;
      const { bytesWritten } = await writeBytes(this.#file.fd, bytes, at, this.#inFlightBytes);
      at += bytesWritten;
      this.#file.size += bytesWritten;
      this.#hasPartialLine = at < bytes.length;
    }
  }

  /** Waits for the write in progress by polling the file size, because the event loop has stopped. */
  #awaitWrite(): void {
    if (this.#inFlightBytes === 0) return;
    const sizeAfter = this.#file.size + this.#inFlightBytes;
    const sleepCell = new Int32Array(new SharedArrayBuffer(4));
    for (let ms = 0; ms < exitWaitMs && fstatSync(this.#file.fd).size < sizeAfter; ms += pollMs)
      Atomics.wait(sleepCell, 0, 0, pollMs);
  }
}
