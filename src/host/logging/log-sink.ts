/**
 * Log outputs. No sink may block the server: if its reader or its disk is too slow, lines wait in memory, and beyond a
 * limit they are dropped and counted.
 */
import type { Writable } from 'node:stream';
import type { Level } from '../../base/logger.js';

export interface Sink {
  write(line: string, level: Level): void;
  /** Writes buffered lines synchronously, because the process is about to exit. */
  flush?(): void;
  /** Reopens the log file before the next line, if it was moved. Only file sinks have this method. */
  readonly reopen?: (() => void) | undefined;
}

/** The buffer limit for a slow output. */
export const bufferBytesMax = 4 << 20;

/** Counts dropped lines, and reports them once lines are written again. */
export class DroppedLines {
  #lines = 0;
  #error: string | undefined;

  constructor(
    private readonly report: (loss: { readonly lines: number; readonly error?: string | undefined }) => void,
  ) {}

  add(lines: number, error?: string): void {
    this.#lines += lines;
    this.#error = error ?? this.#error;
  }

  /** Reports the lines dropped so far. Called after a successful write. */
  flush(): void {
    if (this.#lines === 0) return;
    const loss = { lines: this.#lines, error: this.#error };
    this.#lines = 0;
    this.#error = undefined;
    this.report(loss);
  }
}

/** Logs to a pipe, a terminal or a socket. Node buffers whatever the stream cannot accept immediately. */
export class LogStream implements Sink {
  readonly #stream: Writable;
  readonly #dropped: DroppedLines;

  constructor(stream: Writable, dropped: DroppedLines) {
    this.#stream = stream;
    this.#dropped = dropped;
    // Do not crash if the process that reads our log exits.
    if (stream.listenerCount('error') === 0) stream.on('error', () => {});
    stream.on('drain', () => dropped.flush());
  }

  write(line: string): void {
    if (this.#stream.writableLength > bufferBytesMax) this.#dropped.add(1);
    else this.#stream.write(line);
  }
}
