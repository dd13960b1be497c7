/**
 * A key request other than a watch. One object receives its body, proposes its write and records its metrics, because
 * thousands may arrive each second.
 */

import { Caller } from '../../auth/caller.js';
import { type Bytes, utf8 } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { Task } from '../../base/tasks/task-queue.js';
import { jsonText } from '../../base/text/json.js';
import { isV2Error, type V2Result } from '../../v2/store.js';
import { defaultV2Request, type V2Request } from '../../wire/messages/v2-request.js';
import { clientUsageOf } from '../audited-routes.js';
import { BufferedBody, type Exchange } from '../exchange.js';
import type { HttpResponse } from '../message.js';
import { credentialsOf } from '../root-access.js';
import { type KeyRequest, requestError } from './key-request.js';
import type { KeysEndpoint } from './keys.js';
import { nextPiece, sendLargeListing } from './large-listing.js';
import { v2ErrorResponse } from './responses.js';
import { toV2Error, type Write } from './writes.js';

const nsPerMs = 1_000_000n;
const nsPerSecond = 1_000_000_000n;
const noValueActions: ReadonlySet<string> = new Set(['set', 'compareAndSwap', 'create', 'update']);
const slab = new Slab();

export class KeyCall extends BufferedBody implements Write {
  readonly #keys: KeysEndpoint;
  #params: KeyRequest | undefined;
  #startedMs = 0;
  #usage: Usage | undefined;
  #listingTask: Task | undefined;
  readonly context = this.exchange;
  request: V2Request = defaultV2Request;

  /** Without `params`, the parameters are read from the body. */
  constructor(keys: KeysEndpoint, exchange: Exchange, params: KeyRequest | undefined) {
    super(exchange, params === undefined);
    this.#keys = keys;
    this.#params = params;
  }

  /** The usual limit allows two body bytes per request byte, but percent-encoding may need three. */
  protected override get bytesMax(): number {
    return 1.5 * this.exchange.bodyBytesMax;
  }

  protected handle(body: Bytes): void {
    const { exchange } = this;
    const params = this.#params ?? this.#keys.read(exchange.head, body);
    if (isV2Error(params)) return exchange.respond(v2ErrorResponse(params));
    this.#params = params;
    this.#keys.whenAllowed(exchange, params, (caller) => this.#start(params, caller));
  }

  bodyFailed(reason: string): void {
    this.exchange.respond(v2ErrorResponse(requestError('invalidForm', reason)));
  }

  #start(params: KeyRequest, caller: Caller): void {
    const { member, requests, wallMs } = this.#keys.deps;
    const { context } = this;
    const { method } = context.head;
    this.#startedMs = member.nowMs();
    requests.received(this.#methodLabel);
    this.#recordUsage(params);
    if (method === 'HEAD' || (method === 'GET' && !params.quorum)) return this.#list(params);
    if (method === 'GET') {
      // The v2 API has no deadlines, so that error means that the client has left.
      const failed = (error: Parameters<typeof toV2Error>[0]) =>
        error === 'contextDeadlineExceeded' ? this.#recordEnd(200) : this.#respond(v2ErrorResponse(toV2Error(error)));
      return member.readIndex({ context, confirmed: () => this.#list(params), failed });
    }
    context.caller = new Caller(caller.address, caller.username, caller.authRevision);
    context.caller.usage = this.#usage;
    this.request = writeOf(method, params, wallMs());
    this.#keys.writes.add(this);
  }

  #recordUsage({ path, value }: KeyRequest): void {
    const { meter } = this.#keys.deps;
    const { isSecret } = this.#keys;
    const bytes = path.length + value.length;
    this.#usage = isSecret ? meter.identify(credentialsOf(this.exchange.head)) : clientUsageOf(meter, this.exchange);
    this.#usage.requests++;
    this.#usage.receivedBytes += bytes;
    const weight = meter.sampleWeight();
    this.#keys.noteClient(this.exchange, this.#methodLabel, weight);
    if (weight > 0 && !isSecret) meter.prefixes.count(utf8(path), weight, bytes);
  }

  get #methodLabel(): string {
    const { method } = this.exchange.head;
    return method === 'GET' && this.#params?.quorum === true ? 'QGET' : method;
  }

  #list(params: KeyRequest): void {
    const { v2, wallMs, taskQueue } = this.#keys.deps;
    if (params.recursive) v2.stats.recursiveReads++;
    const listing = v2.stats.count('gets', v2.read(params.path, params, wallMs()));
    if (isV2Error(listing)) return this.#respond(v2ErrorResponse(listing));
    const body = nextPiece(this.exchange, listing);
    if (listing.isComplete) return this.#reply(200, body);
    const { exchange } = this;
    if (exchange.ended) return this.#recordEnd(200);
    exchange.begin(200, this.#keys.headers());
    exchange.write(body.slice());
    this.#listingTask = sendLargeListing(exchange, listing, {
      listings: v2.listings,
      taskQueue,
      usage: this.#usage,
      ended: () => this.#recordEnd(200),
    });
  }

  drained(): void {
    this.#listingTask?.wake();
  }

  /** The write was applied or rejected. */
  settled(result: V2Result): void {
    if (isV2Error(result)) return this.#respond(v2ErrorResponse(result));
    const { action, line, isCreation } = result;
    const omitsValue = this.#params?.noValueOnSuccess === true && noValueActions.has(action);
    this.#reply(isCreation ? 201 : 200, omitsValue ? slab.utf8(`${jsonText({ action })}\n`) : line);
  }

  #reply(status: number, body: Bytes): void {
    if (this.#usage !== undefined) this.#usage.sentBytes += body.length;
    this.#keys.reply(this.exchange, status, body);
    this.#recordEnd(status);
  }

  #respond(response: HttpResponse): void {
    this.exchange.respond(response);
    this.#recordEnd(response.status);
  }

  #recordEnd(status: number): void {
    const { member, requests } = this.#keys.deps;
    requests.ended(this.#methodLabel, status, (member.nowMs() - this.#startedMs) / 1000);
  }
}

function writeOf(method: string, params: KeyRequest, wallMs: number): V2Request {
  const { ttlSeconds } = params;
  const time = BigInt(wallMs) * nsPerMs;
  // Go's durations and times have 64 bits, and wrap around.
  const ttlNs = ttlSeconds && BigInt.asIntN(64, ttlSeconds * nsPerSecond);
  return {
    method,
    path: params.path,
    value: params.value,
    isDirectory: params.dir,
    recursive: params.recursive,
    prevValue: params.prevValue,
    prevIndex: params.prevIndex,
    prevExist: params.prevExist,
    isRefresh: params.refresh,
    expiration: ttlNs === undefined ? 0n : BigInt.asIntN(64, time + ttlNs),
    time,
    isFromEtcd: false,
  };
}
