// Proves: log lines have zap's format, levels are respected, and repeated lines are sampled.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '../../base/logger.js';
import { consoleLine, jsonLine, timestamp } from './log-line.js';
import { LineLogger, type LogFormat } from './logger.js';

function logTo(lines: string[], level: Level = 'info', format: LogFormat = 'json'): LineLogger {
  return LineLogger.to([{ write: (line) => void lines.push(line) }], level, format);
}

test('a JSON line has level, ts, logger, caller, msg, then the fields in order', () => {
  const lines: string[] = [];
  logTo(lines)
    .named('raft')
    .info('say "hi"', { id: 7601040239782319370n, list: ['a', 1], none: undefined, on: true });
  match(
    lines[0] as string,
    /^\{"level":"info","ts":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(?:Z|[+-]\d{4})","logger":"raft","caller":"logging\/logger\.test\.[jt]s:\d+","msg":"say \\"hi\\"","id":7601040239782319370,"list":\["a",1\],"on":true\}\n$/,
  );
});

test('errors have a stack trace as the last key', () => {
  const lines: string[] = [];
  logTo(lines).error('bad');
  match(lines[0] as string, /,"msg":"bad","stacktrace":".*"\}\n$/);
});

test('lines below the level are not written', () => {
  const lines: string[] = [];
  const log = logTo(lines, 'warn');
  log.info('a');
  log.debug('b');
  log.warn('c');
  equal(lines.length, 1);
  equal(log.debugEnabled, false);
});

test('of equal lines within a second, the first hundred and then every hundredth are written', (t) => {
  t.mock.method(performance, 'now', () => 0);
  const lines: string[] = [];
  const log = logTo(lines);
  for (let i = 0; i < 250; i++) log.info('same', { i });
  log.info('other');
  equal(lines.length, 102);
});

test('time stamps', () => {
  equal(timestamp(1_700_000_000_123.456, 0), '2023-11-14T22:13:20.123456Z');
  equal(timestamp(1_700_000_000_000, -90), '2023-11-14T20:43:20.000000-0130');
});

test('both encodings match zap', () => {
  const entry = {
    level: 'warn' as const,
    ts: 'T',
    logger: '',
    caller: 'a/b.js:1',
    msg: 'm',
    fields: { a: 'x', b: [1, 2] },
    stacktrace: '',
  };
  equal(jsonLine(entry), '{"level":"warn","ts":"T","caller":"a/b.js:1","msg":"m","a":"x","b":[1,2]}\n');
  equal(consoleLine(entry), 'T\twarn\ta/b.js:1\tm\t{"a": "x", "b": [1, 2]}\n');
});

test('lines have the new time after the clock was set', (t) => {
  const lines: string[] = [];
  const log = logTo(lines);
  log.info('before');
  t.mock.method(Date, 'now', () => 1_700_000_000_000);
  log.info('after');
  equal(JSON.parse(lines[1] ?? '').ts.slice(0, 7), '2023-11');
});
