/**
 * A response that takes many turns. A generator produces it in slices, and sends only while the call is writable. It
 * stops when the call ends or loses its permission. If a snapshot from the leader removes its revision, the client is
 * told to retry.
 */

import type { CallPermission } from '../auth/call-permission.js';
import type { Bytes } from '../base/bytes.js';
import { type Slices, type Task, type TaskQueue, untilWoken } from '../base/tasks/task-queue.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import { transitSizes } from '../wire/transit/budget.js';
import { reject } from './responder.js';

/** Generates a response. It ends the call or returns an error, and runs synchronously up to its first `yield`. */
export type ResponseSlices = Slices<ErrorName | undefined>;

/** A range, for the log lines about slow calls. */
interface LoggedRange {
  readonly request: Bytes;
  /** Its count is valid once the range has been planned. */
  readonly cursor: { readonly count: number };
}

interface ResponseOptions {
  readonly taskQueue: TaskQueue;
  /** Rechecked after each slice. Set only for reads. */
  readonly permission?: Pick<CallPermission, 'error'> | undefined;
  /** Whether its client may repeat the call. That is the default with `permission`. */
  readonly isRead?: boolean;
  readonly range?: LoggedRange;
}

export class LargeResponse {
  private constructor(
    readonly task: Task,
    readonly range: LoggedRange | undefined,
  ) {}

  static start(call: Call, slices: ResponseSlices, options: ResponseOptions): void {
    call.state = new LargeResponse(options.taskQueue.start(drive(call, slices, options), call.usage), options.range);
  }

  static of(call: Pick<Call, 'state'>): LargeResponse | undefined {
    return call.state instanceof LargeResponse ? call.state : undefined;
  }
}

/** The base of the methods whose response may be large. */
export abstract class LargeResponseMethod {
  drained(call: Call): void {
    LargeResponse.of(call)?.task.wake();
  }

  canceled(call: Call): void {
    LargeResponse.of(call)?.task.cancel();
  }
}

/** Ends the slice, and continues once the call is writable. */
export function* untilWritable(call: Call): Slices {
  do yield call.writable ? 0 : untilWoken;
  while (!call.writable);
}

/** Continues once the call has `bytes` of the budget for bytes in transit. */
export function* untilReserved(call: Call, bytes: number): Slices {
  let isGranted = call.memory.reserve(bytes, () => {
    isGranted = true;
    LargeResponse.of(call)?.task.wake();
  });
  while (!isGranted) yield untilWoken;
}

/** Runs `build` once the call has `bytes` for a response that is built in full. It never runs if the call ends first. */
export function whenReserved(call: Call, bytes: number, taskQueue: TaskQueue, build: () => void): void {
  function* slices(): ResponseSlices {
    yield* untilReserved(call, bytes);
    return void build();
  }
  if (bytes <= transitSizes.smallBytes) build();
  else LargeResponse.start(call, slices(), { taskQueue });
}

function* drive(call: Call, slices: ResponseSlices, options: ResponseOptions): Slices {
  const { taskQueue, permission, isRead = permission !== undefined } = options;
  const { pauses } = taskQueue;
  // A status cannot be sent in the middle of a message. After a reset, the client retries a read and gets the error.
  const fail = (error: ErrorName) => (isRead && call.isInMessage ? call.refuseStream?.() : reject(call, error));
  try {
    let step = slices.next();
    for (; step.done !== true; step = slices.next()) {
      if (!call.ended) yield step.value;
      if (call.ended) return;
      const error = permission?.error;
      if (error !== undefined) return fail(error);
    }
    if (step.value === 'compacted' && taskQueue.pauses !== pauses) fail('readInterrupted');
    else if (step.value !== undefined) fail(step.value);
  } finally {
    slices.return(undefined);
  }
}
