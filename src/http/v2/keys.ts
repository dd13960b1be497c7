/**
 * `/v2/keys`: reads, writes and watches of the v2 store.
 *
 *     GET ?wait=true       -> `Poll`, which lasts until the change comes
 *     GET                  -> this member's store, after a read index if `quorum=true`
 *     PUT, POST, DELETE    -> `Writes`, through the log
 */

import type { Caller } from '../../auth/caller.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import type { Fault } from '../../v2/errors.js';
import { isPrivate, isValidPath, levelsMax } from '../../v2/node.js';
import { isFault } from '../../v2/store.js';
import { bodiless, type Exchange, type Receiver, type ResponseHeaders, type Serve } from '../exchange.js';
import type { HttpHead, HttpResponse } from '../message.js';
import type { Access } from './access.js';
import { readForm } from './form.js';
import { KeyCall } from './key-call.js';
import { type KeyRequest, readKeyRequest, requestFault } from './key-request.js';
import type { V2Parts } from './parts.js';
import { Poll } from './poll.js';
import { faultResponse, wrongMethod } from './responses.js';
import { insufficient, type Writes } from './writes.js';

const prefix = '/v2/keys';
const indexHeader = 'X-Etcd-Index';
const methods = ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'];

export function keysEndpoint(parts: V2Parts, writes: Writes, access: Access): Serve {
  const keys = new Keys(parts, writes, access);
  return (exchange) => keys.serve(exchange);
}

export class Keys {
  readonly parts: V2Parts;
  readonly writes: Writes;
  readonly #access: Access;
  readonly #ownHeaders: ResponseHeaders;
  #batch = { committed: -1, term: -1, headers: {} };

  constructor(parts: V2Parts, writes: Writes, access: Access) {
    this.parts = parts;
    this.writes = writes;
    this.#access = access;
    this.#ownHeaders = { 'X-Etcd-Cluster-Id': idToHex(parts.member.clusterId) };
  }

  serve(exchange: Exchange): Receiver {
    const { method } = exchange.head;
    if (!methods.includes(method)) return answering(exchange, wrongMethod(...methods));
    exchange.addHeaders(this.#ownHeaders);
    if (method === 'PUT' || method === 'POST') return new KeyCall(this, exchange, undefined);
    const asked = this.read(exchange.head, noBytes);
    if (isFault(asked)) return answering(exchange, faultResponse(asked));
    return asked.wait ? this.#watch(exchange, asked) : new KeyCall(this, exchange, asked);
  }

  read(head: HttpHead, body: Bytes): KeyRequest | Fault {
    const form = readForm(head, body);
    if (typeof form === 'string') return requestFault('invalidForm', form);
    // As in etcd, a slash at the end means nothing.
    const path = head.path.slice(prefix.length, head.path.at(-1) === '/' ? -1 : undefined);
    const asked = readKeyRequest(head.method, path, form);
    if (isFault(asked) || isValidPath(path)) return asked;
    return requestFault('invalidForm', `a key has at most ${levelsMax} levels`);
  }

  whenAllowed(exchange: Exchange, { path, recursive }: KeyRequest, then: (caller: Caller) => void): void {
    const { method } = exchange.head;
    const writes = method !== 'GET' && method !== 'HEAD';
    const refuse = (fault: Fault) => exchange.answer(faultResponse(fault));
    const use = { path: exchange.head.path.slice(prefix.length), recursive, writes };
    this.#access.toKey(exchange, use, (caller) => {
      if (caller === undefined) refuse(insufficient);
      else if (isPrivate(path)) refuse({ error: 'keyNotFound', cause: path, index: this.parts.v2.index });
      else then(caller);
    });
  }

  /** Headers of a response that is not an error. */
  headers(): ResponseHeaders {
    return { ...this.#batchHeaders(), [indexHeader]: String(this.parts.v2.index) };
  }

  /** Sends a response that is not an error. */
  reply(exchange: Exchange, status: number, body: Bytes): void {
    exchange.reply({ status, headers: this.#batchHeaders(), counter: indexHeader }, body, this.parts.v2.index);
  }

  /** The same object for all entries that were committed together. */
  #batchHeaders(): ResponseHeaders {
    const { committed, term } = this.parts.member;
    if (committed !== this.#batch.committed || term !== this.#batch.term) {
      const headers = { 'Content-Type': 'application/json', 'X-Raft-Index': `${committed}`, 'X-Raft-Term': `${term}` };
      this.#batch = { committed, term, headers };
    }
    return this.#batch.headers;
  }

  #watch(exchange: Exchange, asked: KeyRequest): Receiver {
    const poll = new Poll(exchange, this.parts.v2.watchers, asked);
    this.whenAllowed(exchange, asked, () => {
      if (!exchange.ended) this.#begin(exchange, poll, asked.waitIndex);
    });
    return poll;
  }

  #begin(exchange: Exchange, poll: Poll, waitIndex: bigint): void {
    const { v2 } = this.parts;
    v2.stats.watchRequests++;
    const past = v2.past(poll.path, poll.recursive, Number(waitIndex));
    if (past !== undefined && isFault(past)) return exchange.answer(faultResponse(past));
    poll.since = waitIndex === 0n ? v2.index + 1 : Number(waitIndex);
    exchange.begin(200, this.headers());
    exchange.sendHead();
    // As in etcd, a stream that begins in the past gets one event, and then nothing more.
    if (past === undefined) v2.watchers.add(poll);
    else poll.notify(past);
  }
}

function answering(exchange: Exchange, response: HttpResponse): Receiver {
  return bodiless((_, respond) => respond(response))(exchange);
}
