// @ts-check
/** The failpoints of watches, streamed ranges and leases. */
import { Lessor } from '../../../dist/lease/lessor.js';
import { RangeStreamMethod } from '../../../dist/rpc/range-stream.js';
import { WatchMethod } from '../../../dist/rpc/watch.js';
import { WatchResponder } from '../../../dist/rpc/watch-responder.js';
import { Failpoint } from './failpoint.js';
import { around, during, surround } from './wrap.js';

/** @import { Call } from '../../../dist/wire/grpc/service.js' */

// Watches. A sleep is a slow client: its stream is full, and its watchers fall behind.

const beforeSendWatchResponse = new Failpoint('beforeSendWatchResponse');
/** @type {WeakMap<Call, WatchMethod>} */
const methods = new WeakMap();

around(WatchMethod.prototype, 'open', (proceed, [call], method) => {
  methods.set(call, method);
  proceed();
});
around(WatchResponder.prototype, 'events', (proceed, [{ call }]) => {
  const term = Object.hasOwn(call, 'writable') ? undefined : beforeSendWatchResponse.evaluate();
  if (term?.action === 'sleep') holdResponses(call, term.sleepMs);
  proceed();
});

/**
 * Hides the call's methods behind properties that keep what is sent, and sends it afterwards.
 *
 * @param {Call} call
 * @param {number} ms
 */
function holdResponses(call, ms) {
  /** @type {(() => void)[]} */
  const held = [];
  const sending = /** @type {const} */ (['send', 'beginMessage', 'sendPart']);
  for (const name of sending) {
    around(call, name, (proceed, args) => {
      // The caller reuses its buffers.
      const copies = /** @type {typeof args} */ (
        args.map((each) => (each instanceof Uint8Array ? each.slice() : each))
      );
      held.push(() => proceed(...copies));
    });
  }
  Object.defineProperty(call, 'writable', { value: false, configurable: true });
  setTimeout(() => {
    for (const name of [...sending, 'writable']) Reflect.deleteProperty(call, name);
    for (const send of held) send();
    if (call.writable) methods.get(call)?.drained(call);
  }, ms);
}

// Streamed ranges

const beforeChunk = new Failpoint('beforeRangeStreamChunk');
around(RangeStreamMethod.prototype, 'message', (proceed, [call]) => {
  surround(call, 'beginMessage', { before: beforeChunk });
  proceed();
});

// Leases. A sleep holds back only the requests that pass the failpoint.

const beforeForwardedRenewal = new Failpoint('beforeServeHTTPLeaseRenew');
around(Lessor.prototype, 'renewAsLeader', (proceed) => beforeForwardedRenewal.delay(proceed));
around(Lessor.prototype, 'renewBatchAsLeader', (proceed) => beforeForwardedRenewal.delay(proceed));

const beforeRenewal = new Failpoint('beforeCheckpointInLeaseRenew');
around(Lessor.prototype, 'renew', (proceed) => beforeRenewal.delay(proceed));

const beforeLookup = new Failpoint('beforeLookupWhenLeaseTimeToLive');
const beforeForwardedLookup = new Failpoint('beforeLookupWhenForwardLeaseTimeToLive');
const isFromClient = during(Lessor.prototype, 'timeToLive');
around(Lessor.prototype, 'timeToLiveAsLeader', (proceed) => {
  (isFromClient() ? beforeLookup : beforeForwardedLookup).delay(proceed);
});
