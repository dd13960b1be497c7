/**
 * Writes log lines to the systemd journal, with their priorities, so that `journalctl -p warning` finds them.
 *
 * Node has no datagram sockets for the journal's native protocol. Instead, lines go to the stream socket that systemd
 * uses for a service's stderr. It expects a header of seven lines, and a priority before each line:
 *
 *     quorate      identifier
 *                  unit; the journal knows it
 *     6            priority of lines without one
 *     1            lines have priorities
 *     0 0 0        forward to syslog, kernel log and console (one per line)
 *     <4>{"level":"warn",...}
 */
import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { basename } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { Level } from '../../base/logger.js';
import { bufferBytesMax, type DroppedLines, type Sink } from './log-sink.js';

export const journalSocket = '/run/systemd/journal/stdout';

/** Syslog priorities. */
const priorities: Readonly<Record<Level, number>> = { debug: 7, info: 6, warn: 4, error: 3, panic: 2, fatal: 2 };
const redialMs = 1000;

export class Journal implements Sink {
  readonly #path: string;
  /** Receives the lines while the journal is unavailable. */
  readonly #fallback: Sink;
  readonly #dropped: DroppedLines;
  #socket: Socket | undefined;
  #nextDialMs = 0;
  /** Lines buffered while the socket is connecting. */
  #pending: { readonly line: string; readonly level: Level }[] = [];

  /** Throws etcd's error if the journal is not available. */
  constructor(fallback: Sink, dropped: DroppedLines, path = journalSocket) {
    if (!existsSync(path))
      throw new Error(`can't find journal (dial unix ${path}: connect: no such file or directory)`);
    this.#path = path;
    this.#fallback = fallback;
    this.#dropped = dropped;
  }

  write(line: string, level: Level): void {
    this.#socket ??= this.#dial();
    if (this.#socket === undefined) return this.#fallback.write(line, level);
    if (this.#socket.writableLength > bufferBytesMax) return this.#dropped.add(1);
    if (this.#socket.connecting) this.#pending.push({ line, level });
    else this.#send(this.#socket, line, level);
  }

  /** Writes the lines that are waiting for the connection to the fallback sink, and flushes it. */
  flush(): void {
    for (const { line, level } of this.#pending.splice(0)) this.#fallback.write(line, level);
    this.#fallback.flush?.();
  }

  #dial(): Socket | undefined {
    const nowMs = performance.now();
    if (nowMs < this.#nextDialMs) return undefined;
    this.#nextDialMs = nowMs + redialMs;
    // The journal only reads, so it half-closes the connection immediately.
    const socket = connect({ path: this.#path, allowHalfOpen: true });
    socket.on('connect', () => {
      socket.write(`${basename(process.argv[1] ?? 'quorate', '.js')}\n\n${priorities.info}\n1\n0\n0\n0\n`);
      for (const { line, level } of this.#pending.splice(0)) this.#send(socket, line, level);
    });
    socket.on('drain', () => this.#dropped.flush());
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#socket = undefined;
      this.flush();
    });
    // The log must not keep the process alive.
    socket.unref();
    return socket;
  }

  /** Prefixes every line with the priority, because a stack trace spans several lines. */
  #send(socket: Socket, text: string, level: Level): void {
    const lines = text.trimEnd().split('\n');
    socket.write(lines.map((line) => `<${priorities[level]}>${line}\n`).join(''));
  }
}
