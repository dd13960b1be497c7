/**
 * A request for keys that does not wait for changes: the receiver of its body, the write that it proposes, and its place
 * in the metrics. Thousands of them may come in a second, so each is one object.
 */

import { Caller } from '../../auth/caller.js';
import { type Bytes, utf8 } from '../../base/bytes.js';
import { jsonText } from '../../base/json.js';
import { Slab } from '../../base/slab.js';
import type { Task } from '../../base/task-queue.js';
import type { Usage } from '../../base/usage.js';
import { workSizes } from '../../base/work-sizes.js';
import { type Answer, isFault } from '../../v2/store.js';
import { plainV2Request, type V2Request } from '../../wire/messages/v2-request.js';
import { clientOf } from '../audited-routes.js';
import { type Exchange, WholeBody } from '../exchange.js';
import type { HttpResponse } from '../message.js';
import { type KeyRequest, requestFault } from './key-request.js';
import type { Keys } from './keys.js';
import { sendLargeListing } from './large-listing.js';
import { faultResponse } from './responses.js';
import { failure, type Write } from './writes.js';

const nsPerMs = 1_000_000n;
const nsPerSecond = 1_000_000_000n;
const shortActions: ReadonlySet<string> = new Set(['set', 'compareAndSwap', 'create', 'update']);
const slab = new Slab();

export class KeyCall extends WholeBody implements Write {
  readonly #keys: Keys;
  #asked: KeyRequest | undefined;
  #beganMs = 0;
  #usage: Usage | undefined;
  #rest: Task | undefined;
  readonly context = this.exchange;
  request: V2Request = plainV2Request;

  /** Without `asked`, the body tells what is asked for. */
  constructor(keys: Keys, exchange: Exchange, asked: KeyRequest | undefined) {
    super(exchange, asked === undefined);
    this.#keys = keys;
    this.#asked = asked;
  }

  /** The usual limit allows two bytes for each of a request. In a form, each may take three. */
  protected override get bytesMax(): number {
    return 1.5 * this.exchange.bodyBytesMax;
  }

  protected handle(body: Bytes): void {
    const { exchange } = this;
    const asked = this.#asked ?? this.#keys.read(exchange.head, body);
    if (isFault(asked)) return exchange.answer(faultResponse(asked));
    this.#asked = asked;
    this.#keys.whenAllowed(exchange, asked, (caller) => this.#begin(asked, caller));
  }

  brokenOff(reason: string): void {
    this.exchange.answer(faultResponse(requestFault('invalidForm', reason)));
  }

  #begin(asked: KeyRequest, caller: Caller): void {
    const { member, requests, wallMs } = this.#keys.parts;
    const { context } = this;
    const { method } = context.head;
    this.#beganMs = member.nowMs();
    requests.received(this.#name);
    this.#count(asked);
    if (method === 'HEAD' || (method === 'GET' && !asked.quorum)) return this.#list(asked);
    if (method === 'GET') {
      const failed = (error: Parameters<typeof failure>[0]) => this.#answer(faultResponse(failure(error)));
      return member.readIndex({ context, confirmed: () => this.#list(asked), failed });
    }
    context.caller = new Caller(caller.from, caller.username, caller.authRevision);
    context.caller.usage = this.#usage;
    this.request = writeOf(method, asked, wallMs());
    this.#keys.writes.add(this);
  }

  #count({ path, value }: KeyRequest): void {
    const { meter } = this.#keys.parts;
    const bytes = path.length + value.length;
    this.#usage = clientOf(meter, this.exchange);
    this.#usage.requests++;
    this.#usage.receivedBytes += bytes;
    const weight = meter.sampleWeight();
    if (weight > 0) meter.countKey(utf8(path), weight, bytes);
  }

  /** The method in the metrics. */
  get #name(): string {
    const { method } = this.exchange.head;
    return method === 'GET' && this.#asked?.quorum === true ? 'QGET' : method;
  }

  #list(asked: KeyRequest): void {
    const { v2, wallMs, taskQueue } = this.#keys.parts;
    if (asked.recursive) v2.stats.recursiveReads++;
    const listing = v2.stats.counted('gets', v2.read(asked.path, asked, wallMs()));
    if (isFault(listing)) return this.#answer(faultResponse(listing));
    const body = listing.take(workSizes.listedNodes);
    if (listing.isWhole) return this.#reply(200, body);
    const { exchange } = this;
    if (exchange.ended) return this.#ended(200);
    exchange.begin(200, this.#keys.headers());
    exchange.write(body.slice());
    this.#rest = sendLargeListing(exchange, listing, {
      listings: v2.listings,
      taskQueue,
      usage: this.#usage,
      ended: () => this.#ended(200),
    });
  }

  drained(): void {
    this.#rest?.wake();
  }

  /** The write was applied or refused. */
  answered(answer: Answer): void {
    if (isFault(answer)) return this.#answer(faultResponse(answer));
    const { action, line, isCreation } = answer;
    const isShort = this.#asked?.noValueOnSuccess === true && shortActions.has(action);
    this.#reply(isCreation ? 201 : 200, isShort ? slab.utf8(`${jsonText({ action })}\n`) : line);
  }

  #reply(status: number, body: Bytes): void {
    if (this.#usage !== undefined) this.#usage.sentBytes += body.length;
    this.#keys.reply(this.exchange, status, body);
    this.#ended(status);
  }

  #answer(response: HttpResponse): void {
    this.exchange.answer(response);
    this.#ended(response.status);
  }

  #ended(status: number): void {
    const { member, requests } = this.#keys.parts;
    requests.ended(this.#name, status, (member.nowMs() - this.#beganMs) / 1000);
  }
}

function writeOf(method: string, asked: KeyRequest, wallMs: number): V2Request {
  const { ttlSeconds } = asked;
  const time = BigInt(wallMs) * nsPerMs;
  // Go's durations and times have 64 bits, and wrap around.
  const lasts = ttlSeconds && BigInt.asIntN(64, ttlSeconds * nsPerSecond);
  return {
    method,
    path: asked.path,
    value: asked.value,
    isDirectory: asked.dir,
    recursive: asked.recursive,
    prevValue: asked.prevValue,
    prevIndex: asked.prevIndex,
    prevExist: asked.prevExist,
    isRefresh: asked.refresh,
    expiration: lasts === undefined ? 0n : BigInt.asIntN(64, time + lasts),
    time,
    isForeign: false,
  };
}
