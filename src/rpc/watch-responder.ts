/**
 * Encodes and sends the responses of watch streams. One object serves all streams of a member.
 *
 * A response with events has two parts. All watchers with the same options share the encoded events. The header and the
 * watch id are written for each watcher, into the space reserved before the events.
 */

import { check } from '../base/check.js';
import { ServerCounters } from '../base/metrics/counters.js';
import type { MemberApi } from '../member/ports/member-api.js';
import type { EventBatch } from '../mvcc/watch/event-batch.js';
import { headroomBytes } from '../mvcc/watch/event-batch.js';
import type { Watcher } from '../mvcc/watch/watcher.js';
import { ResponseHeader } from '../wire/messages/response-header.js';
import { type WatchFlags, watchHeadSize, writeWatchControl, writeWatchHead } from '../wire/messages/watch-response.js';
import type { Int64 } from '../wire/proto/int64.js';
import { Writer } from '../wire/proto/writer.js';
import type { WatchOutbox } from './watch-outbox.js';

/** The watch id in responses that concern no watcher, or the entire stream. */
export const invalidWatchId = -1;

export class WatchResponder {
  readonly #member: MemberApi;
  readonly #counters: ServerCounters;
  readonly #header: ResponseHeader;
  readonly #head = new Writer(128);
  /** Responses of at least this size are split for watchers that asked for fragments. */
  readonly #fragmentBytes: number;

  constructor(member: MemberApi, fragmentBytes: number, counters = new ServerCounters()) {
    this.#member = member;
    this.#counters = counters;
    this.#header = new ResponseHeader(member.clusterId, member.memberId);
    this.#fragmentBytes = fragmentBytes;
  }

  /** Sends a response without events: created, canceled or progress. */
  control(outbox: WatchOutbox, revision: number, watchId: Int64, flags: WatchFlags): void {
    const startedMs = this.#member.nowMs();
    const head = this.#startResponse(revision);
    writeWatchControl(head, this.#header, watchId, flags);
    outbox.send(head.bytes, head.at);
    const { watchControlSeconds, watchProgressSeconds } = this.#counters;
    const seconds = flags.created || flags.canceled ? watchControlSeconds : watchProgressSeconds;
    seconds.observe((this.#member.nowMs() - startedMs) / 1000);
  }

  events(outbox: WatchOutbox, watcher: Watcher, batch: EventBatch): void {
    const head = this.#startResponse(batch.revision);
    if (watcher.fragment && batch.encodedCount > 1) {
      const size = watchHeadSize(this.#header, watcher.id, false) + batch.end - batch.start;
      if (size >= this.#fragmentBytes) {
        this.#sendFragments(outbox, watcher, batch);
        return;
      }
    }
    writeWatchHead(head, this.#header, watcher.id, false);
    const { call } = outbox;
    // A watcher that gets only the later events of a batch has no free space before them.
    if (!outbox.isEmpty || batch.start !== headroomBytes || head.at + batch.end - batch.start > call.roomBytes)
      return outbox.sendEvents(head.copy(), watcher, batch, [batch.start, batch.end]);
    check(head.at <= headroomBytes, 'the head fits into the space before the events');
    const start = batch.start - head.at;
    const { bytes } = batch;
    for (let i = 0; i < head.at; i++) bytes[start + i] = head.bytes[i] as number;
    call.send(bytes, start, batch.end);
  }

  /**
   * Splits the events greedily: each fragment has as many as stay below the limit, but at least one. All but the last
   * are marked as fragments.
   */
  #sendFragments(outbox: WatchOutbox, watcher: Watcher, batch: EventBatch): void {
    const eventBytesMax = this.#fragmentBytes - watchHeadSize(this.#header, watcher.id, true);
    let start = batch.start;
    for (let event = 0; event < batch.encodedCount;) {
      let end = batch.endOf(event++);
      while (event < batch.encodedCount && batch.endOf(event) - start < eventBytesMax) end = batch.endOf(event++);
      const head = this.#startResponse(batch.revision);
      writeWatchHead(head, this.#header, watcher.id, event < batch.encodedCount);
      outbox.sendEvents(head.copy(), watcher, batch, [start, end]);
      start = end;
    }
  }

  #startResponse(revision: number): Writer {
    this.#header.revision = revision;
    this.#header.term = this.#member.term;
    this.#head.reset();
    return this.#head;
  }
}
