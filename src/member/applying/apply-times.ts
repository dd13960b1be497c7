/** Measures how long entries take to apply and requests take to complete, and logs slow and rejected ones. */

import type { Outcome } from '../../apply/outcome.js';
import { requestField } from '../../apply/request-field.js';
import { metricName } from '../../apply/request-table.js';
import { entryText } from '../../apply/request-text.js';
import type { Bytes } from '../../base/bytes.js';
import type { Fields, Logger } from '../../base/logger.js';
import type { RequestOutcome, ServerCounters } from '../../base/metrics/counters.js';
import type { Histogram, HistogramVec } from '../../base/metrics/histogram.js';
import { printDuration } from '../../base/text/go-text.js';
import { errors } from '../../wire/errors.js';
import type { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { varintSize } from '../../wire/proto/writer.js';

const { put, deleteRange, txn } = requestField;
const isWrite = (field: number): boolean => field === put || field === deleteRange || field === txn;

export interface ApplyTimesDeps {
  readonly log: Logger;
  readonly counters: ServerCounters;
  readonly nowMs: () => number;
  /** Logs a warning if an entry takes longer than `warningApplyMs` to apply. */
  readonly settings: { readonly warningApplyMs: number };
}

export class ApplyTimes {
  readonly #deps: ApplyTimesDeps;
  readonly #applySeconds: DurationsByKind;
  readonly #requestSeconds: DurationsByKind;
  /** When the previous entry was applied. The clock is read only once per entry. */
  #lastAppliedMs = 0;
  /** How long the last entry took to apply. */
  tookMs = 0;

  constructor(deps: ApplyTimesDeps) {
    this.#deps = deps;
    this.#applySeconds = new DurationsByKind(deps.counters.applySeconds);
    this.#requestSeconds = new DurationsByKind(deps.counters.requestSeconds);
  }

  /** Called before a series of entries is applied. */
  start(): void {
    this.#lastAppliedMs = this.#deps.nowMs();
  }

  /**
   * Records an entry's apply duration, measured from the previous entry. To save a clock read, it includes the time
   * spent building the previous response.
   */
  applied(field: number, success: boolean, request: InternalRaftRequest, outcome: Outcome): void {
    const nowMs = this.#deps.nowMs();
    const tookMs = nowMs - this.#lastAppliedMs;
    this.#lastAppliedMs = nowMs;
    this.tookMs = tookMs;
    this.#applySeconds.observe(field, success, tookMs / 1000);
    if (tookMs > this.#deps.settings.warningApplyMs) this.#warnSlow(tookMs, detailsOf(field, request, outcome));
    if (success) return;
    this.#deps.log.warn('failed to apply request', {
      took: printDuration(tookMs),
      ...detailsOf(field, request, outcome),
    });
  }

  /** Records the duration of a request that started at `startedMs` and has now got its response. */
  responded(field: number, success: boolean, startedMs: number): void {
    const tookMs = this.#lastAppliedMs - startedMs;
    this.#requestSeconds.observe(field, success, tookMs / 1000);
    if (success && isWrite(field)) this.#deps.counters.recentWrites.observe(tookMs);
  }

  #warnSlow(tookMs: number, details: Fields): void {
    const { log, counters, settings } = this.#deps;
    counters.slowApplies++;
    log.warn('apply request took too long', {
      took: printDuration(tookMs),
      'expected-duration': printDuration(settings.warningApplyMs),
      prefix: '',
      ...details,
    });
  }
}

/** Durations of requests by kind, under etcd's names for the kinds. Each label is built only once. */
class DurationsByKind {
  readonly #histograms: HistogramVec<RequestOutcome>;
  readonly #succeeded = new Map<number, Histogram>();
  readonly #failed = new Map<number, Histogram>();

  constructor(histograms: HistogramVec<RequestOutcome>) {
    this.#histograms = histograms;
  }

  observe(field: number, success: boolean, seconds: number): void {
    const byField = success ? this.#succeeded : this.#failed;
    let histogram = byField.get(field);
    if (histogram === undefined) {
      histogram = this.#histograms.of(`${metricName(field)} ${success}`);
      byField.set(field, histogram);
    }
    histogram.observe(seconds);
  }
}

function detailsOf(field: number, { bytes, start, end }: InternalRaftRequest, outcome: Outcome): Fields {
  return {
    request: entryText(field, bytes, start, end) || metricName(field),
    response: responseText(outcome),
    error: outcome.kind === 'rejected' ? errors[outcome.error].text : undefined,
  };
}

/**
 * Formats the response size for the log, counting only the revision in the header, as etcd does. Returns '' for non-KV
 * requests, and if no response was built because there is no local waiter.
 */
function responseText(outcome: Outcome): string {
  const headerBytes = 3 + varintSize(outcome.revision);
  if (outcome.kind === 'put') return `size:${headerBytes + fieldSize(outcome.prevKv)}`;
  if (outcome.kind !== 'deleteRange' && outcome.kind !== 'txn') return '';
  const bodyBytes = outcome.body.reduce((sum, { length }) => sum + length, 0);
  return bodyBytes === 0 ? '' : `size:${headerBytes + bodyBytes}`;
}

const fieldSize = (bytes: Bytes | undefined) => (bytes === undefined ? 0 : 1 + varintSize(bytes.length) + bytes.length);
