// Proves: a slow read at a member that the client avoids is hedged, whatever else that member sends.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Links } from './links.js';
import { RequestCall } from './request-call.js';
import { StallDetector } from './stall-detector.js';

for (const [what, isHedged, { isShunned = false, isChosen = true, notBeforeMs = 0, method = 'Range' }] of [
  ['a read at a busy member', false, {}],
  ['a read at an avoided member', true, { isShunned: true }],
  ['a read at a member that the client has left', true, { isChosen: false }],
  ['a put there', false, { isChosen: false, method: 'Put' }],
  ['a read that waits for its retry', false, { isShunned: true, notBeforeMs: 2200 }],
] as [string, boolean, { isShunned?: boolean; isChosen?: boolean; notBeforeMs?: number; method?: string }][])
  test(`${what} is ${isHedged ? '' : 'not '}hedged`, () => {
    const link = { heardMs: 1900, pingedMs: -1, isShunned };
    const detector = new StallDetector({ all: [link, link], isChosen: () => isChosen } as unknown as Links);
    const terms = { traits: { path: `/etcdserverpb.KV/${method}` } };
    const times = { madeMs: 0, begunMs: 0, waitingSinceMs: 0, notBeforeMs };
    const call = Object.assign(Object.create(RequestCall.prototype), { link, terms, isAwaited: true, ...times });
    detector.late([], 2000);
    deepEqual(detector.late([call], 2100), isHedged ? [call] : []);
  });
