// Proves: the log level can be read and changed while the member runs, and only by root once users must log in.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard, type Guard } from '../../auth/guard.js';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { LineLogger } from '../../host/logging/logger.js';
import type { HttpResponse } from '../message.js';
import { logLevelHandler, logLevelPath } from './log-level.js';

function ask(log: Logger, guard: Guard, method: string, body = ''): readonly [status: number, body: string] {
  const responses: HttpResponse[] = [];
  const bytes = body === '' ? noBytes : utf8(body);
  const head = { method, path: logLevelPath, query: '', host: '', headers: {}, secure: false, peer: '127.0.0.1:5' };
  logLevelHandler({ log, guard })({ ...head, body: bytes }, (response) => responses.push(response));
  equal(responses.length, 1);
  const { status, body: reply } = responses[0] as HttpResponse;
  return [status, (typeof reply === 'string' ? reply : text(reply)).trim()];
}

test('the level', () => {
  const lines: string[] = [];
  const log = LineLogger.to([{ write: (line) => void lines.push(line) }], 'info', 'json');
  const raft = log.named('raft');
  deepEqual(ask(log, allowAllGuard, 'GET'), [200, '{"level":"info"}']);
  deepEqual(ask(log, allowAllGuard, 'PUT', '{"Level":"DEBUG"}'), [204, '']);
  equal(raft.debugEnabled, true);
  const { msg, from, to, by } = JSON.parse(lines[0] ?? '');
  deepEqual([msg, from, to, by], ['changed log level', 'info', 'debug', '127.0.0.1:5']);
  deepEqual(ask(log, allowAllGuard, 'PUT', '{"Level":"loud"}'), [400, 'Invalid log level loud']);
  deepEqual(ask(log, allowAllGuard, 'PUT', 'debug'), [400, 'Invalid json body']);
  deepEqual(ask(log, allowAllGuard, 'PUT', '{"Level":7}'), [400, 'Invalid json body']);
  equal(ask(log, allowAllGuard, 'DELETE')[0], 405);
  equal(log.level, 'debug');
});

test('only root may use it', () => {
  const log = LineLogger.to([], 'info', 'json');
  const stranger: Guard = { ...allowAllGuard, allowsAll: false, identify: () => 'userEmpty' };
  const user: Guard = { ...allowAllGuard, allowsAll: false, checkRoot: () => 'permissionDenied' };
  for (const method of ['GET', 'PUT']) {
    equal(ask(log, stranger, method, '{"Level":"debug"}')[0], 401);
    equal(ask(log, user, method, '{"Level":"debug"}')[0], 403);
  }
  equal(log.level, 'info');
});
