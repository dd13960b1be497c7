/** One client's watch stream. It owns the client's watchers, and answers requests in order. */
import type { Bytes } from '../../../base/bytes.js';
import { EtcdError } from '../../../client/errors.js';
import { isTransient } from '../../../client/retry.js';
import type { ResponseHeader } from '../../../gen/api.js';
import { errors, statusText } from '../../../wire/errors.js';
import { type Call, grpcCode } from '../../../wire/grpc/service.js';
import type { WatchCreateRequest } from '../../../wire/messages/watch-request.js';
import type { Int64 } from '../../../wire/proto/int64.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { requiresLeader } from '../identity.js';
import { Span } from '../span.js';
import { ClientWatcher, type WatcherStream, type WatchSpec } from './client-watcher.js';
import type { JoinedWatches } from './joined-watches.js';
import { WatchAnswer } from './watch-answer.js';

/** Larger responses are split for watchers that accept fragments, as a member would split them. */
const fragmentBytes = 2 << 20;
/** A client is paused when it has more queued requests than this. */
const stepsMax = 1_000;
/** The watch ID in responses that concern no watcher, or the whole stream. */
const noWatch = -1;

/** A queued request. It is answered once it is ready and all earlier requests have been answered. */
interface Step {
  isReady: boolean;
  answer: () => void;
}

export class ClientWatches implements WatcherStream {
  readonly #call: Call;
  readonly #joined: JoinedWatches;
  readonly #watchers = new Map<Int64, ClientWatcher>();
  readonly #behind = new Set<ClientWatcher>();
  #steps: Step[] = [];
  #nextId = 0;
  isClosed = false;

  constructor(call: Call, joined: JoinedWatches) {
    this.#call = call;
    this.#joined = joined;
    joined.clients.add(this);
  }

  // Requests

  create(request: WatchCreateRequest): void {
    const step = this.#step();
    const { startRevision, noPut, noDelete, prevKv, progressNotify, fragment } = request;
    if (startRevision < 0) return this.#ready(step, () => this.#refuse(errors.compacted.text));
    const question: WatchSpec = {
      id: request.watchId,
      span: new Span(request.key.slice(), request.rangeEnd.slice()),
      from: startRevision,
      bytesMax: fragment ? fragmentBytes : Number.POSITIVE_INFINITY,
      ...{ noPut, noDelete, prevKv, progressNotify },
    };
    this.#admit(question).then(
      (header) => this.#ready(step, () => this.#begin(question, header)),
      (cause: unknown) => this.#ready(step, () => this.#refused(cause)),
    );
  }

  /** Resolves to a header with the current revision. A watch without a revision starts after it. */
  async #admit(question: WatchSpec): Promise<ResponseHeader | undefined> {
    const header = await this.#joined.admission.ask(question.span, question.from === 0);
    if (header === undefined || question.from !== 0 || question.span.isEmpty || this.isClosed) return header;
    // It starts no earlier than its feed, so that it needs no replay.
    return { ...header, revision: Math.max(header.revision, (await this.#joined.firstRevision(question)) - 1) };
  }

  /** Starts a watcher that has passed the permission check. `header` has the current revision. */
  #begin(question: WatchSpec, header: ResponseHeader | undefined): void {
    this.#joined.header = header;
    if (question.span.isEmpty) return this.#refuse(errors.watchRangeEmpty.text, header);
    const id = this.#idFor(question.id);
    if (id === undefined) return this.#refuse(errors.watchIdDuplicate.text, header);
    const from = question.from || (header?.revision ?? 0) + 1;
    const watcher = new ClientWatcher(this, { ...question, id, from });
    this.#watchers.set(id, watcher);
    this.#control({ header, watchId: id, created: true });
    this.#joined.add(watcher);
  }

  #refused(cause: unknown): void {
    if (!(cause instanceof EtcdError)) throw cause;
    if (!isTransient(cause)) return this.#refuse(statusText(cause));
    // The client will retry, possibly through another proxy.
    this.interrupt(cause.text);
  }

  interrupt(reason: string): void {
    this.close();
    if (!this.#call.ended) this.#call.fail(grpcCode.unavailable, reason);
  }

  /** Assigns a watch ID. Returns undefined if the requested ID is in use. */
  #idFor(wanted: Int64): Int64 | undefined {
    if (wanted !== 0) return this.#watchers.has(wanted) ? undefined : wanted;
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #refuse(cancelReason: string, header = this.#joined.header): void {
    this.#control({ header: header ?? {}, watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  cancel(id: Int64): void {
    this.#ready(this.#step(), () => {
      const watcher = this.#watchers.get(id);
      if (watcher === undefined) return;
      this.#forget(watcher);
      this.#control({ header: this.#joined.header ?? {}, watchId: id, canceled: true });
    });
  }

  askProgress(): void {
    this.#ready(this.#step(), () => {
      if (this.#watchers.size > 0) this.#joined.askProgress(this);
    });
  }

  #step(): Step {
    const step = { isReady: false, answer: () => {} };
    this.#steps.push(step);
    if (this.#steps.length >= stepsMax) this.#call.pause();
    return step;
  }

  #ready(step: Step, answer: () => void): void {
    if (this.isClosed) return;
    step.isReady = true;
    step.answer = answer;
    while (this.#steps[0]?.isReady === true && !this.#call.ended) this.#steps.shift()?.answer();
    if (this.#steps.length < stepsMax && this.#call.writable) this.#call.resume();
  }

  #forget(watcher: ClientWatcher): void {
    this.#watchers.delete(watcher.id);
    this.#behind.delete(watcher);
    this.#joined.remove(watcher);
  }

  // Responses

  get writable(): boolean {
    return this.#call.writable;
  }

  #control(response: Partial<Omit<WatchAnswer, 'header'>> & { readonly header: Partial<ResponseHeader> | undefined }) {
    const bytes = encode(WatchAnswer, response);
    this.#call.send(bytes, 0, bytes.length, true);
    // Pause a slow client's requests, because their responses cannot be held back.
    if (!this.#call.writable) this.#call.pause();
  }

  send(response: Bytes): void {
    this.#call.send(response, 0, response.length, true);
  }

  sendParts(parts: readonly Bytes[]): void {
    this.#call.beginMessage(parts.reduce((bytes, { length }) => bytes + length, 0));
    for (const part of parts) this.#call.sendPart(part);
  }

  fellBehind(watcher: ClientWatcher): void {
    this.#behind.add(watcher);
  }

  canceled(
    watcher: ClientWatcher,
    why: { readonly cancelReason: string } | { readonly compactRevision: number },
  ): void {
    this.#forget(watcher);
    this.#control({ header: this.#joined.header ?? {}, watchId: watcher.id, canceled: true, ...why });
  }

  reached({ id: watchId }: ClientWatcher, revision: number): void {
    this.#control({ header: { ...this.#joined.header, revision }, watchId });
  }

  progressed(revision: number): boolean {
    if (this.#watchers.size === 0) return true;
    for (const watcher of this.#watchers.values()) {
      watcher.feed?.flush(watcher);
      if (!watcher.isAt(revision)) return false;
    }
    this.#control({ header: { ...this.#joined.header, revision }, watchId: noWatch });
    return true;
  }

  lostLeader(): void {
    if (!requiresLeader(this.#call)) return;
    this.close();
    this.#call.fail(errors.noLeader.code, errors.noLeader.text);
  }

  /** Called when the client resumes reading. */
  drained(): void {
    const behind = [...this.#behind];
    this.#behind.clear();
    for (const watcher of behind) {
      if (this.#call.writable) this.#joined.catchUp(watcher);
      else this.#behind.add(watcher);
    }
    // Replays get a turn even if the other watchers have filled the stream again.
    this.#joined.drained(this);
    if (this.#call.writable) this.#call.resume();
  }

  close(): void {
    this.isClosed = true;
    this.#behind.clear();
    for (const watcher of this.#watchers.values()) this.#joined.remove(watcher);
    this.#watchers.clear();
    this.#steps = [];
    this.#joined.leave(this);
  }
}
