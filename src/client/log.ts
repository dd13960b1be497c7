/** Logs client events to the application's logger. */
import { type Fields, type Logger, silentLogger } from '../base/logger.js';
import type { Monitor } from './channel/monitor.js';

/** `console`, or a pino, Bunyan or winston logger. */
export interface ClientLogger {
  debug(message: string, fields?: Fields): void;
  info(message: string, fields?: Fields): void;
  warn(message: string, fields?: Fields): void;
  error(message: string, fields?: Fields): void;
}

const levels = ['debug', 'info', 'warn', 'error'] as const;

/** The minimum interval between identical warnings. */
const repeatIntervalMs = 10_000;
const dedupKeysMax = 100;

export function loggerOf(log: ClientLogger | undefined): Logger {
  if (log === undefined) return silentLogger;
  if (levels.some((level) => typeof log?.[level] !== 'function'))
    throw new TypeError('log must have debug, info, warn and error methods, like console');
  // pino and Bunyan take the fields first, and ignore them after the message.
  const hasFieldsFirst = 'bindings' in log || 'addSerializers' in log;
  const writerOf = (level: (typeof levels)[number]) => {
    return (message: string, fields: Fields = {}) => {
      Reflect.apply(log[level], log, hasFieldsFirst ? [fields, message] : [message, fields]);
    };
  };
  const logger: Logger = {
    debugEnabled: true,
    debug: writerOf('debug'),
    info: writerOf('info'),
    warn: writerOf('warn'),
    error: writerOf('error'),
    named: () => logger,
  };
  return logger;
}

export function logEvents(monitor: Monitor, log: Logger): void {
  const lastLoggedMs = new Map<string, number>();
  const warn = (message: string, fields: Fields, dedupKey: string) => {
    const nowMs = performance.now();
    if (nowMs - (lastLoggedMs.get(message + dedupKey) ?? Number.NEGATIVE_INFINITY) < repeatIntervalMs) return;
    if (lastLoggedMs.size >= dedupKeysMax) lastLoggedMs.clear();
    lastLoggedMs.set(message + dedupKey, nowMs);
    log.warn(message, fields);
  };
  monitor.on('connect', ({ endpoint }) => {
    lastLoggedMs.clear();
    log.info('connected to etcd', { endpoint });
  });
  monitor.on('disconnect', ({ endpoint, reason }) => log.warn('lost the connection to etcd', { endpoint, reason }));
  monitor.on('connectError', ({ endpoint, reason }) => {
    warn('cannot connect to etcd', { endpoint, reason }, endpoint + reason);
  });
  monitor.on('retry', ({ error, delayMs }) => {
    warn('retrying a call to etcd', { error: error.message, delayMs: Math.round(delayMs) }, error.method + error.text);
  });
  monitor.on('noSpace', ({ message }) => warn('etcd is full, and rejects writes', { error: message }, ''));
  monitor.on('login', ({ user }) => log.info('logged in to etcd', { user }));
  monitor.on('loginError', ({ message, text }) => warn('cannot log in to etcd', { error: message }, text));
  monitor.on('historyReset', ({ detail, previousRevision, revision }) => {
    log.error('etcd was restored from a backup or replaced', { detail, previousRevision, revision });
  });
}
