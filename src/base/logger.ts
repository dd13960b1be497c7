/** The logger that the core uses. A line has a level, a constant message, and fields with the details. */

export type Level = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';

const levels: Readonly<Record<string, Level>> = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  warning: 'warn',
  error: 'error',
  dpanic: 'panic',
  panic: 'panic',
  fatal: 'fatal',
};

/** The level with this name, as zap reads it; undefined if there is none. */
export function levelOf(name: string): Level | undefined {
  const lower = name.toLowerCase();
  return Object.hasOwn(levels, lower) ? levels[lower] : undefined;
}

/** The value of a field. 64-bit ids are passed as hex text. */
export type FieldValue =
  | string
  | number
  | boolean
  | bigint
  | null
  | undefined
  | readonly FieldValue[]
  | { readonly [key: string]: FieldValue };
/** Fields are written in their order. Undefined ones are omitted. */
export type Fields = { readonly [key: string]: FieldValue };

export interface Logger {
  /** The lowest level that is written. Missing if it cannot be changed. */
  level?: Level;
  /** Whether debug lines are written. Check this before building the fields of one. */
  readonly debugEnabled: boolean;
  debug(msg: string, fields?: Fields): void;
  info(msg: string, fields?: Fields): void;
  warn(msg: string, fields?: Fields): void;
  error(msg: string, fields?: Fields): void;
  /** Returns the same logger under a name: `raft` lines carry `"logger":"raft"`. */
  named(name: string): Logger;
}

class SilentLog implements Logger {
  readonly debugEnabled = false;
  debug(): void {}
  info(): void {}
  warn(): void {}
  error(): void {}
  named(): Logger {
    return this;
  }
}

export const silentLogger: Logger = new SilentLog();

/** Sets the log level and logs the change. `by` names the requester. */
export function changeLevel(log: Logger, level: Level, by: string): void {
  const from = log.level;
  log.level = level;
  log.warn('changed log level', { from, to: level, by });
}
