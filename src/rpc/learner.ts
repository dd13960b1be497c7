/**
 * The methods that a learner serves. It may be far behind, so it serves only requests that tolerate stale data: its
 * status, serializable ranges, and a copy of its database.
 *
 * Voters and read replicas use the unwrapped methods, so these checks cost them nothing.
 */
import { localLoginPath } from '../auth/local-logins.js';
import type { Bytes } from '../base/bytes.js';
import type { Call, Method, Services } from '../wire/grpc/service.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { decodeFailure } from '../wire/proto/failure.js';
import { reject } from './responder.js';

const learnerPaths: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Snapshot',
  localLoginPath,
]);

export function learnerServices(services: Services): Services {
  return new Map(
    [...services].map(([path, method]) => {
      if (learnerPaths.has(path)) return [path, method];
      return [path, path === '/etcdserverpb.KV/Range' ? new LearnerRange(method) : rejectingMethod(method)];
    }),
  );
}

function rejectingMethod({ kind }: Method): Method {
  const fail = (call: Call) => reject(call, 'notSupportedForLearner');
  return kind === 'unary' ? { kind, message: fail } : { kind, open: fail, message() {} };
}

class LearnerRange implements Method {
  readonly kind = 'unary';
  readonly #request = new RangeRequest();

  constructor(readonly method: Method) {}

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const failure = this.#request.decode(bytes, start, end);
    // The method itself rejects a request that cannot be decoded, with the right text.
    const isAllowed = failure !== decodeFailure.none || this.#request.serializable;
    if (isAllowed) this.method.message(call, bytes, start, end);
    else reject(call, 'notSupportedForLearner');
  }

  canceled(call: Call, byServer?: boolean): void {
    this.method.canceled?.(call, byServer);
  }

  drained(call: Call): void {
    this.method.drained?.(call);
  }
}
