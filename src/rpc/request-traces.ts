/**
 * Logs a "trace" line, with etcd's fields, for each KV request that took longer than 100 ms. The trace's steps show
 * whether the time was spent in consensus or in the store.
 *
 * The list of slow requests has what clients have waited for, so it also has failed calls and the time to send a response.
 */

import { textLengthMax } from '../apply/kind-text.js';
import { requestField } from '../apply/request-field.js';
import { type Bytes, text } from '../base/bytes.js';
import { printDuration } from '../base/text/go-text.js';
import { errors } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import type { SlowCall } from '../wire/grpc/slow-calls.js';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import { Reader } from '../wire/proto/reader.js';
import { firstKeyOf } from './first-key.js';
import { LargeResponse } from './large-response.js';
import { encodedRequestOf, numberAt, type RequestStatsDeps } from './request-stats.js';

export interface RequestTracesDeps extends Omit<RequestStatsDeps, 'warningMs'> {
  nowMs(): number;
  /** The time spent so far on applying the current entry. */
  applyingMs(): number;
  /** Called for each slow call when it ends. */
  onTrace(trace: Trace): void;
}

export interface Trace {
  readonly client?: string | undefined;
  readonly operation: string;
  readonly details: Details;
  readonly tookMs: number;
  readonly steps: readonly Step[];
}
type Step = readonly [name: string, tookMs: number];

/** Requests that take longer are logged. etcd has no flag for this either. */
export const traceThresholdMs = 100;
/** Caps the traces logged per second, because under overload every request is slow and logging adds to the load. */
const perSecondMax = 100;
/** The tags of a response's header, and of the store's revision in it. */
const [headerTag, revisionTag] = [0x0a, 0x18];
const rangePath = '/etcdserverpb.KV/Range';
const raftStep = 'process raft request';
const sendStep = 'send the response';
const readIndexStep = 'agreement among raft nodes before linearized reading';

interface TraceFormat {
  readonly operation: string;
  readonly field: number;
  /** Extracts the request fields to log. */
  details(request: Bytes): Details;
  /** A repeated field of the response whose length is logged: its name in the log, and its protobuf tag. */
  readonly countedField?: readonly [name: string, tag: number];
}
type Details = readonly (readonly [name: string, value: string | number | boolean])[];

const keyText = (key: Bytes) => text(key.subarray(0, textLengthMax));

const formatsByPath: Readonly<Record<string, TraceFormat>> = {
  [rangePath]: {
    operation: 'range',
    field: requestField.range,
    details(bytes) {
      const request = new RangeRequest();
      request.decode(bytes, 0, bytes.length);
      return [
        ['range_begin', keyText(request.key)],
        ['range_end', keyText(request.rangeEnd)],
      ];
    },
    countedField: ['response_count', 0x12],
  },
  '/etcdserverpb.KV/Put': {
    operation: 'put',
    field: requestField.put,
    details(bytes) {
      const request = new PutRequest();
      request.decode(bytes, 0, bytes.length);
      return [
        ['key', keyText(request.key)],
        ['req_size', bytes.length],
      ];
    },
  },
  '/etcdserverpb.KV/DeleteRange': {
    operation: 'delete_range',
    field: requestField.deleteRange,
    details(bytes) {
      const request = new DeleteRangeRequest();
      request.decode(bytes, 0, bytes.length);
      return [
        ['key', keyText(request.key)],
        ['range_end', keyText(request.rangeEnd)],
      ];
    },
  },
  '/etcdserverpb.KV/Txn': {
    operation: 'transaction',
    field: requestField.txn,
    details: () => [],
    countedField: ['number_of_response', 0x1a],
  },
  '/etcdserverpb.KV/Compact': {
    operation: 'compact',
    field: requestField.compaction,
    details(bytes) {
      const request = new CompactionRequest();
      request.decode(bytes, 0, bytes.length);
      return [['revision', request.revision]];
    },
  },
};

export class RequestTraces {
  readonly #deps: RequestTracesDeps;
  /** For calls that are still sending their response, how long it took to start, if that was slow. */
  readonly #startMs = new WeakMap<Call, number>();
  #lastId = 0;
  #second = 0;
  #countInSecond = 0;

  constructor(deps: RequestTracesDeps) {
    this.#deps = deps;
  }

  /** Reports a call that was slow. The log times a large range until its response starts, to exclude slow readers. */
  log(slow: SlowCall): void {
    const { call, stage, tookMs, error, response } = slow;
    const kind = formatsByPath[call.path];
    // Rate-limited requests are delayed on purpose.
    if (kind === undefined || tookMs <= traceThresholdMs || error.startsWith(errors.rateExceeded.text)) return;
    if (this.#countAndCheckLimit()) return;
    const request = this.#requestOf(kind, slow);
    const details: Details = [
      ...(request === undefined ? [] : kind.details(request)),
      ...(error === '' ? detailsOf(kind, response) : [['error', error] as const]),
    ];
    const trace = { operation: kind.operation, details, tookMs, steps: this.#stepsOf(slow), client: call.usage?.name };
    if (stage === 'started') this.#startMs.set(call, tookMs);
    else this.#deps.onTrace({ ...trace, details: [...listedKeyOf(kind, request), ...details] });
    if (stage !== 'sent' && error === '') this.#logTrace(trace);
  }

  #logTrace({ operation, details, tookMs, steps, client }: Trace): void {
    const { log, timeAgo } = this.#deps;
    const stepThresholdMs = traceThresholdMs / (steps.length + 1);
    const shownSteps = steps.filter(([, stepMs]) => stepMs > stepThresholdMs);
    log.info('trace', {
      trace_id: ++this.#lastId,
      operation,
      detail: `{${details.map(([name, value]) => `${name}:${value}; `).join('')}}`,
      duration: printDuration(tookMs),
      start: timeAgo(tookMs),
      end: timeAgo(0),
      steps: shownSteps.map(([name, stepMs]) => `'${name}'  (duration: ${printDuration(stepMs)})`),
      step_count: shownSteps.length,
      ...(client !== undefined && { client }),
    });
  }

  #countAndCheckLimit(): boolean {
    const second = Math.floor(this.#deps.nowMs() / 1000);
    if (second !== this.#second) this.#countInSecond = 0;
    this.#second = second;
    return ++this.#countInSecond > perSecondMax;
  }

  /** Undefined for a write that has failed before it was proposed, because no copy of it is kept. */
  #requestOf({ field }: TraceFormat, slow: SlowCall): Bytes | undefined {
    const range = LargeResponse.of(slow.call)?.range;
    if (range !== undefined) return range.request;
    const encoded = encodedRequestOf(this.#deps, field, slow);
    return encoded?.bytes.subarray(encoded.start, encoded.end);
  }

  #stepsOf({ call, stage, tookMs, error }: SlowCall): readonly Step[] {
    const startMs = this.#startMs.get(call);
    if (startMs !== undefined)
      return [
        ['start the response', startMs],
        [sendStep, tookMs - startMs],
      ];
    if (stage === 'sent') return [[sendStep, tookMs]];
    const { applying, applyingMs } = this.#deps;
    if (applying() === undefined) {
      if (error !== '' && call.path !== rangePath) return [[raftStep, tookMs]];
      // `call.state` holds a small range's request only if it waited for a read index. The read itself is fast.
      const hasWaited = call.path === rangePath && call.state instanceof Uint8Array;
      return hasWaited ? [[readIndexStep, tookMs]] : [];
    }
    const applyMs = Math.min(applyingMs(), tookMs);
    return [
      [raftStep, tookMs - applyMs],
      ['apply the request', applyMs],
    ];
  }
}

/** etcd's log line names no key of a transaction, but the list of slow requests does. */
function listedKeyOf({ field }: TraceFormat, request: Bytes | undefined): Details {
  const key = field === requestField.txn && request !== undefined ? firstKeyOf(request) : undefined;
  return key === undefined ? [] : [['key', keyText(key)]];
}

/** Extracts the response fields to log. */
function detailsOf({ countedField }: TraceFormat, response: Bytes): Details {
  const reader = new Reader();
  reader.open(response, 0, response.length);
  let count = 0;
  let revision = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === countedField?.[1]) count++;
    if (tag === headerTag) revision = numberAt(reader.view(), revisionTag);
    else reader.skip(tag);
  }
  if (response.length === 0) return [];
  const last = ['response_revision', revision] as const;
  return countedField === undefined ? [last] : [[countedField[0], count], last];
}
