/**
 * `/v2/keys`: reads, writes and watches of the v2 store.
 *
 *     GET ?wait=true       -> `LongPoll`, which lasts until the change comes
 *     GET                  -> this member's store, after a read index if `quorum=true`
 *     PUT, POST, DELETE    -> `WriteProposer`, through the log
 */

import type { Caller } from '../../auth/caller.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import type { V2Error } from '../../v2/errors.js';
import { isPrivate, isValidPath, levelsMax } from '../../v2/node.js';
import { isV2Error } from '../../v2/store.js';
import { isAuthEnabled } from '../../v2/users.js';
import { bodiless, type Exchange, type Receiver, type ResponseHeaders, type Serve } from '../exchange.js';
import type { HttpHead, HttpResponse } from '../message.js';
import type { AccessControl } from './access.js';
import type { V2Deps } from './deps.js';
import { readForm } from './form.js';
import { KeyCall } from './key-call.js';
import { type KeyRequest, readKeyRequest, requestError } from './key-request.js';
import { LongPoll } from './poll.js';
import { v2ErrorResponse, wrongMethod } from './responses.js';
import { unauthorized, type WriteProposer } from './writes.js';

const prefix = '/v2/keys';
const indexHeader = 'X-Etcd-Index';
const methods = ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'];

export function keysEndpoint(deps: V2Deps, writes: WriteProposer, access: AccessControl): Serve {
  const keys = new KeysEndpoint(deps, writes, access);
  return (exchange) => keys.serve(exchange);
}

export class KeysEndpoint {
  readonly deps: V2Deps;
  readonly writes: WriteProposer;
  readonly #access: AccessControl;
  readonly #clusterIdHeader: ResponseHeaders;
  #headerCache = { committed: -1, term: -1, headers: {} };

  constructor(deps: V2Deps, writes: WriteProposer, access: AccessControl) {
    this.deps = deps;
    this.writes = writes;
    this.#access = access;
    this.#clusterIdHeader = { 'X-Etcd-Cluster-Id': idToHex(deps.member.clusterId) };
  }

  serve(exchange: Exchange): Receiver {
    const { method } = exchange.head;
    if (!methods.includes(method)) return respondWith(exchange, wrongMethod(...methods));
    exchange.addHeaders(this.#clusterIdHeader);
    if (method === 'PUT' || method === 'POST') return new KeyCall(this, exchange, undefined);
    const params = this.read(exchange.head, noBytes);
    if (isV2Error(params)) return respondWith(exchange, v2ErrorResponse(params));
    return params.wait ? this.#watch(exchange, params) : new KeyCall(this, exchange, params);
  }

  read(head: HttpHead, body: Bytes): KeyRequest | V2Error {
    const form = readForm(head, body);
    if (typeof form === 'string') return requestError('invalidForm', form);
    // As in etcd, a trailing slash is ignored.
    const path = head.path.slice(prefix.length, head.path.at(-1) === '/' ? -1 : undefined);
    const params = readKeyRequest(head.method, path, form);
    if (isV2Error(params) || isValidPath(path)) return params;
    return requestError('invalidForm', `a key has at most ${levelsMax} levels`);
  }

  whenAllowed(exchange: Exchange, { path, recursive }: KeyRequest, then: (caller: Caller) => void): void {
    const { method } = exchange.head;
    const writes = method !== 'GET' && method !== 'HEAD';
    const reject = (error: V2Error) => exchange.respond(v2ErrorResponse(error));
    const use = { path: exchange.head.path.slice(prefix.length), recursive, writes };
    this.#access.authorizeKey(exchange, use, (caller) => {
      if (caller === undefined) reject(unauthorized);
      else if (isPrivate(path)) reject({ error: 'keyNotFound', cause: path, index: this.deps.v2.index });
      else then(caller);
    });
  }

  /** Without v3 users, everyone may see the usage, so it must not name v2's users, or keys that need their login. */
  get isSecret(): boolean {
    return this.deps.guard.allowsAll && isAuthEnabled(this.deps.v2);
  }

  /** Describes the request's connection for `quoratectl clients`. */
  noteClient({ head, login }: Exchange, method: string, weight: number): void {
    const user = login?.isValid === true && !this.isSecret ? login.user : '';
    this.deps.meter.connections?.noteV2(head, user, method, weight);
  }

  /** Headers of a response that is not an error. */
  headers(): ResponseHeaders {
    return { ...this.#raftHeaders(), [indexHeader]: String(this.deps.v2.index) };
  }

  /** Sends a response that is not an error. */
  reply(exchange: Exchange, status: number, body: Bytes): void {
    if (!exchange.mayQueue(body.length)) return;
    exchange.reply({ status, headers: this.#raftHeaders(), countHeader: indexHeader }, body, this.deps.v2.index);
  }

  /** Returns the Raft headers, which are cached until the commit index or the term changes. */
  #raftHeaders(): ResponseHeaders {
    const { committed, term } = this.deps.member;
    if (committed !== this.#headerCache.committed || term !== this.#headerCache.term) {
      const headers = { 'Content-Type': 'application/json', 'X-Raft-Index': `${committed}`, 'X-Raft-Term': `${term}` };
      this.#headerCache = { committed, term, headers };
    }
    return this.#headerCache.headers;
  }

  #watch(exchange: Exchange, params: KeyRequest): Receiver {
    const poll = new LongPoll(exchange, this.deps.v2.watchers, params);
    this.whenAllowed(exchange, params, () => {
      if (!exchange.ended) this.#startWatch(exchange, poll, params.waitIndex);
    });
    return poll;
  }

  #startWatch(exchange: Exchange, poll: LongPoll, waitIndex: bigint): void {
    const { v2 } = this.deps;
    v2.stats.watchRequests++;
    this.noteClient(exchange, 'Watch', 1);
    const missed = v2.findPastEvent(poll.path, poll.recursive, Number(waitIndex));
    if (missed !== undefined && isV2Error(missed)) return exchange.respond(v2ErrorResponse(missed));
    poll.since = waitIndex === 0n ? v2.index + 1 : Number(waitIndex);
    exchange.begin(200, this.headers());
    exchange.sendHead();
    // As in etcd, a stream that begins in the past gets one event, and then nothing more.
    if (missed === undefined) v2.watchers.add(poll);
    else poll.notify(missed);
  }
}

function respondWith(exchange: Exchange, response: HttpResponse): Receiver {
  return bodiless((_, respond) => respond(response))(exchange);
}
