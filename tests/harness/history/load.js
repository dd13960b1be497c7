/**
 * Clients with a steady rate of puts, small transactions and linearizable gets. Each call goes to any member that seems
 * healthy.
 *
 * A client whose call times out continues with a new request on another member. No request is repeated.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../dist/base/bytes.js';
import { KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { plain, plainResponse } from './messages.js';

export const prefix = 'failures/';
const keyCount = 200;
const filling = '.'.repeat(100);
const paceMs = 2;
/**
 * The timeout of each call is random, between this and twice as long, so that calls that started together do not time
 * out together.
 */
const patienceMs = 200;
/**
 * On a busy machine the timeout is this multiple of the mean latency, if that is longer. While there are no responses
 * at all, it keeps doubling.
 */
const patienceMeans = 3;
const patienceMsMax = 5000;
const silenceMs = 3000;
const txnOneIn = 10;
/** Limits on calls in flight, so that a stalled cluster does not get all of them at once when it recovers. */
const writersMax = 300;
const readersMax = 100;
/** Errors which guarantee that a write was not and will not be applied. After any other error the result is unknown. */
const refusals = new Set(['etcdserver: no leader', 'etcdserver: too many requests', 'not sent']);
/** Codes that a cluster with failed members may return. Any other code is a fault in itself. */
const expected = new Set([
  grpcCode.unavailable,
  grpcCode.deadlineExceeded,
  grpcCode.canceled,
  grpcCode.resourceExhausted,
]);

export class Load {
  #lastValue = 0;
  #writing = 0;
  #reading = 0;
  #owedWrites = 0;
  #owedReads = 0;
  #timer;
  #beforeMs = 0;
  #meanMs = 0;
  #answeredMs = 0;
  #idle = () => {};

  /** `rates` is { puts, gets } per second. */
  constructor({ endpoints, history, random, rates }) {
    Object.assign(this, { endpoints, history, random, rates });
  }

  start() {
    this.#beforeMs = performance.now();
    this.#answeredMs = this.#beforeMs;
    this.#timer = setInterval(() => this.#pace(), paceMs);
  }

  /** Stops the load and waits until every call has ended. */
  async stop() {
    clearInterval(this.#timer);
    if (this.#writing + this.#reading > 0) await new Promise((resolve) => (this.#idle = resolve));
  }

  /** Calls that could not start in time are skipped. */
  #pace() {
    const nowMs = performance.now();
    const seconds = Math.min((nowMs - this.#beforeMs) / 1000, 0.05);
    this.#beforeMs = nowMs;
    for (this.#owedWrites += seconds * this.rates.puts; this.#owedWrites >= 1; this.#owedWrites--) {
      if (this.#writing < writersMax) this.#write();
    }
    for (this.#owedReads += seconds * this.rates.gets; this.#owedReads >= 1; this.#owedReads--) {
      if (this.#reading < readersMax) this.#read();
    }
  }

  /** Picks a member that is connected and has not just failed, or any member if there is none. */
  #endpoint() {
    const usable = this.endpoints.filter((endpoint) => endpoint.usable);
    return this.random.pick(usable.length > 0 ? usable : this.endpoints);
  }

  #write() {
    const { random } = this;
    const first = random.below(keyCount);
    const isTxn = random.oneIn(txnOneIn);
    const keys = (isTxn ? [first, (first + 1) % keyCount] : [first]).map(keyOf).sort();
    const puts = keys.map((key) => ({ key: utf8(key), value: utf8(`${++this.#lastValue} ${filling}`) }));
    const [method, request] = isTxn ? [KV.method.txn, txnOf(puts)] : [KV.method.put, puts[0]];
    this.#writing++;
    this.#call(method, request, () => this.#writing--);
  }

  #read() {
    this.#reading++;
    this.#call(KV.method.range, { key: utf8(keyOf(this.random.below(keyCount))) }, () => this.#reading--);
  }

  #call(method, request, onEnd) {
    const { history } = this;
    const endpoint = this.#endpoint();
    const call = history.begin({ [`request${method.name}`]: plain(request) }, `member ${endpoint.index}`);
    let response;
    const took = () => this.#took(call.beganMs);
    const done = () => {
      onEnd();
      this.#tellIfIdle();
    };
    const failed = (code, reason) => {
      const isRefused = refusals.has(reason);
      history.failed(call, reason, { isRefused });
      if (!isRefused && !expected.has(code)) history.problems.add(`refused with code ${code}: ${reason}`);
    };
    const events = {
      message(_call, bytes, start, end) {
        response = fromBinary(method.output, bytes.slice(start, end));
      },
      ended(_call, code, reason) {
        if (code === grpcCode.ok) {
          took();
          history.answered(call, plainResponse(response));
        } else {
          failed(code, reason);
          endpoint.suspect();
        }
        done();
      },
    };
    const timeoutMs = this.#patience();
    if (endpoint.begin(method, request, events, timeoutMs)) return;
    failed(grpcCode.unavailable, 'not sent');
    done();
  }

  #took(beganMs) {
    this.#answeredMs = performance.now();
    this.#meanMs += (this.#answeredMs - beganMs - this.#meanMs) / 64;
  }

  #patience() {
    const silences = Math.floor((performance.now() - this.#answeredMs) / silenceMs);
    const leastMs = Math.min(Math.max(patienceMs, patienceMeans * this.#meanMs) * 2 ** silences, patienceMsMax);
    return leastMs + this.random.below(leastMs);
  }

  #tellIfIdle() {
    if (this.#writing + this.#reading === 0) this.#idle();
  }
}

const keyOf = (number) => `${prefix}${String(number).padStart(3, '0')}`;
const txnOf = (puts) => ({ success: puts.map((value) => ({ request: { case: 'requestPut', value } })) });
