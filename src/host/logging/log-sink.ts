/**
 * Where log lines go. No sink may stop the server: if its reader or its disk is too slow, lines wait in memory, and
 * beyond a limit they are dropped and counted.
 */
import type { Writable } from 'node:stream';
import type { Level } from '../../base/logger.js';

export interface Sink {
  write(line: string, level: Level): void;
  /** Writes what still waits, without the event loop, because the process is about to end. */
  flush?(): void;
  /** Files have this: the next line goes to a new file if the old one was moved away. */
  readonly reopen?: (() => void) | undefined;
}

/** Bytes that may wait for a slow output. */
export const waitingBytesMax = 4 << 20;

/** Counts dropped lines, and reports them once lines are written again. */
export class Losses {
  #lines = 0;
  #error: string | undefined;

  constructor(
    private readonly report: (loss: { readonly lines: number; readonly error?: string | undefined }) => void,
  ) {}

  add(lines: number, error?: string): void {
    this.#lines += lines;
    this.#error = error ?? this.#error;
  }

  /** Called when lines were written. */
  ended(): void {
    if (this.#lines === 0) return;
    const loss = { lines: this.#lines, error: this.#error };
    this.#lines = 0;
    this.#error = undefined;
    this.report(loss);
  }
}

/** A pipe, a terminal or a socket. Node writes what it takes at once, and keeps the rest. */
export class LogStream implements Sink {
  readonly #stream: Writable;
  readonly #losses: Losses;

  constructor(stream: Writable, losses: Losses) {
    this.#stream = stream;
    this.#losses = losses;
    // The process that reads our log may exit. That must not end ours.
    if (stream.listenerCount('error') === 0) stream.on('error', () => {});
    stream.on('drain', () => losses.ended());
  }

  write(line: string): void {
    if (this.#stream.writableLength > waitingBytesMax) this.#losses.add(1);
    else this.#stream.write(line);
  }
}
