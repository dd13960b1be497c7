/**
 * Logs ranges that take longer than `--warning-apply-duration`, including their wait for the read index. As in etcd, it
 * logs the same message as for slow writes, with a different prefix.
 */

import { requestField } from '../apply/request-field.js';
import { requestText } from '../apply/request-text.js';
import type { Bytes } from '../base/bytes.js';
import type { Logger } from '../base/logger.js';
import type { ServerCounters } from '../base/metrics/counters.js';
import { printDuration } from '../base/text/go-text.js';
import type { SlowCall } from '../wire/grpc/slow-calls.js';
import { Reader } from '../wire/proto/reader.js';
import { LargeResponse } from './large-response.js';

export interface SlowRangeDeps {
  readonly log: Logger;
  readonly counters: Pick<ServerCounters, 'slowApplies'>;
  readonly warningMs: number;
}

/** Tag of the keys and values in a response. */
const kvsTag = 0x12;

export function logSlowRange({ log, counters, warningMs }: SlowRangeDeps, slow: SlowCall): void {
  const { call, stage, tookMs, error } = slow;
  // The time that a client takes to read the response does not count.
  if (call.path !== '/etcdserverpb.KV/Range' || stage === 'sent' || stage === 'abandoned' || tookMs <= warningMs)
    return;
  counters.slowApplies++;
  const saved = LargeResponse.of(call)?.range?.request ?? call.state;
  const request = saved instanceof Uint8Array ? saved : slow.request;
  log.warn('apply request took too long', {
    took: printDuration(tookMs),
    'expected-duration': printDuration(warningMs),
    prefix: 'read-only range ',
    request: request !== undefined ? requestText(requestField.range, request, 0, request.length) : '',
    response: error === '' ? responseText(slow) : '',
    error: error === '' ? undefined : error,
  });
}

/** Summarizes the response. Omits the key count if the response was sent in parts. */
function responseText({ response, responseBytes }: SlowCall): string {
  const count = response.length === responseBytes ? `range_response_count:${countKeys(response)} ` : '';
  return `${count}size:${responseBytes}`;
}

function countKeys(response: Bytes): number {
  const reader = new Reader();
  reader.open(response, 0, response.length);
  let count = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === kvsTag) count++;
    reader.skip(tag);
  }
  return count;
}
