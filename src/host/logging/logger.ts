/**
 * Makes log lines in zap's format, because log collectors are configured for etcd's: one JSON object per line with the
 * keys level, ts, logger, caller, msg, fields, stacktrace in this order, or the tab-separated console format.
 *
 * Repeated lines are sampled as in zap: of equal messages within a second, the first 100 are written, and then every
 * 100th.
 *
 * pino does not fit, because it always writes its own keys first and the message last.
 */
import { performance } from 'node:perf_hooks';
import type { Fields, Level, Logger } from '../../base/logger.js';
import { preciseWallClock } from '../../base/timers/wall-clock.js';
import { consoleLine, jsonLine, timestamp } from './log-line.js';
import type { Sink } from './log-sink.js';

const wallMs = preciseWallClock(Date, performance);

const rank: Readonly<Record<Level, number>> = { debug: 0, info: 1, warn: 2, error: 3, panic: 4, fatal: 5 };
const sampleFirst = 100;
const sampleThereafter = 100;
const samplePeriodMs = 1000;
const samplesMax = 4096;
const stackFramesMax = 10;

export type LogFormat = 'json' | 'console';

type Sample = { periodStartMs: number; count: number; caller: string };
type Caller = (...values: never[]) => void;

/** State shared between a logger and its `named` children. */
class LoggerCore {
  readonly samples = new Map<string, Sample>();

  constructor(
    public level: Level,
    readonly format: LogFormat,
    readonly sinks: readonly Sink[],
  ) {}
}

export class LineLogger implements Logger {
  readonly #core: LoggerCore;
  readonly #name: string;

  /** Without sinks, all lines are discarded. */
  static to(sinks: readonly Sink[], level: Level, format: LogFormat): LineLogger {
    return new LineLogger(new LoggerCore(level, format, sinks), '');
  }

  private constructor(core: LoggerCore, name: string) {
    this.#core = core;
    this.#name = name;
  }

  get level(): Level {
    return this.#core.level;
  }

  /** Also changes the level of all loggers made by `named`. */
  set level(level: Level) {
    this.#core.level = level;
  }

  get debugEnabled(): boolean {
    return this.#core.level === 'debug';
  }

  debug(msg: string, fields?: Fields): void {
    if (this.debugEnabled) this.#writeLine('debug', msg, fields, this.debug);
  }

  info(msg: string, fields?: Fields): void {
    this.#writeLine('info', msg, fields, this.info);
  }

  warn(msg: string, fields?: Fields): void {
    this.#writeLine('warn', msg, fields, this.warn);
  }

  error(msg: string, fields?: Fields): void {
    this.#writeLine('error', msg, fields, this.error);
  }

  /** Logs at a level that is chosen at run time. After a fatal line, the caller must end the process. */
  log(level: Level, msg: string, fields?: Fields): void {
    this.#writeLine(level, msg, fields, this.log);
  }

  named(name: string): LineLogger {
    return new LineLogger(this.#core, this.#name === '' ? name : `${this.#name}.${name}`);
  }

  /** Writes buffered lines. Call this before a signal ends the process. */
  flush(): void {
    for (const sink of this.#core.sinks) sink.flush?.();
  }

  get writesFile(): boolean {
    return this.#core.sinks.some(({ reopen }) => reopen !== undefined);
  }

  /** Reopens log files that were moved. */
  reopen(): void {
    for (const sink of this.#core.sinks) sink.reopen?.();
  }

  #writeLine(level: Level, msg: string, fields: Fields | undefined, from: Caller): void {
    const { sinks, format } = this.#core;
    if (rank[level] < rank[this.#core.level]) return;
    const sample = this.#countSample(level + msg, performance.now());
    if (sample.count > sampleFirst && (sample.count - sampleFirst) % sampleThereafter !== 0) return;
    const isSevere = rank[level] >= rank.error;
    // Avoid capturing the stack for repeats: it is the most expensive part of a line, and an overloaded member repeats
    // a few lines often.
    const stack = isSevere || sample.count === 1 ? stackOf(from, isSevere ? stackFramesMax : 1) : [];
    if (stack.length > 0) sample.caller = callerOf(stack);
    const entry = {
      level,
      ts: timestamp(wallMs()),
      logger: this.#name,
      caller: sample.caller,
      msg,
      fields,
      stacktrace: isSevere ? goStack(stack) : '',
    };
    const line = format === 'json' ? jsonLine(entry) : consoleLine(entry);
    for (const sink of sinks) sink.write(line, level);
  }

  #countSample(key: string, nowMs: number): Sample {
    const { samples } = this.#core;
    let sample = samples.get(key);
    if (sample === undefined) {
      if (samples.size >= samplesMax) samples.clear();
      sample = { periodStartMs: nowMs, count: 0, caller: 'undefined' };
      samples.set(key, sample);
    }
    if (nowMs - sample.periodStartMs >= samplePeriodMs) {
      sample.periodStartMs = nowMs;
      sample.count = 0;
    }
    sample.count++;
    return sample;
  }
}

/** Returns the stack frames above `from`, innermost first. */
function stackOf(from: Caller, frames: number): readonly string[] {
  const before = Error.stackTraceLimit;
  Error.stackTraceLimit = frames;
  const holder: { stack?: string } = {};
  Error.captureStackTrace(holder, from);
  Error.stackTraceLimit = before;
  return (holder.stack ?? '').split('\n').slice(1);
}

/** `    at run (file:///x/dist/cli/server/quorate.js:12:3)` -> `cli/quorate.js:12`. */
function callerOf(stack: readonly string[]): string {
  const location = /([^/\\(]+[/\\][^/\\]+:\d+):\d+\)?$/.exec(stack[0] ?? '');
  return location?.[1] ?? 'undefined';
}

/** Formats a stack trace as Go does: one line for the function, one for its position. */
function goStack(stack: readonly string[]): string {
  return stack
    .map((frame) => {
      const [, name = '', location = ''] = /^\s*at (?:(.*?) \()?(.*?):\d+\)?$/.exec(frame) ?? [];
      return `${name || '<anonymous>'}\n\t${location.replace('file://', '')}`;
    })
    .join('\n');
}
