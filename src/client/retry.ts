/** Trying again what may succeed later, for as long as somebody wants it. Single calls are repeated in `channel/`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcCode } from '../wire/grpc/service.js';
import { backoffMs } from './channel/backoff.js';
import { EtcdError } from './errors.js';

/** The first attempt after a success may follow at once. Then the waits grow. */
export class Backoff {
  #failures = 0;

  delayMs(): number {
    const failures = this.#failures++;
    return failures === 0 ? 0 : backoffMs(failures - 1);
  }

  /** Rejects with the reason of the signal as soon as that is aborted. */
  async pause(signal?: AbortSignal): Promise<void> {
    await sleep(this.delayMs(), undefined, { signal }).catch(() => {});
    signal?.throwIfAborted();
  }

  succeeded(): void {
    this.#failures = 0;
  }
}

const { unavailable, deadlineExceeded, resourceExhausted, aborted, unknown, internal } = grpcCode;
const passing = new Set<number>([unavailable, deadlineExceeded, resourceExhausted, aborted, unknown, internal]);

/** Refused logins that have the code of unknown failures. */
const lasting = ['noPasswordUser', 'passwordTooLong'] as const;

/** Whether the same call may succeed later. */
export function isPassing(cause: unknown): boolean {
  if (!(cause instanceof EtcdError) || cause.is(...lasting)) return false;
  // A message that is too large has the code of a server that is too busy.
  return passing.has(cause.code) && !cause.text.includes('larger than max');
}

/** Repeats a call until it succeeds or cannot. Rejects with the reason of the signal when that is aborted. */
export async function retry<Result>(call: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  const backoff = new Backoff();
  for (;;) {
    try {
      return await call();
    } catch (cause) {
      signal?.throwIfAborted();
      if (!isPassing(cause)) throw cause;
      await backoff.pause(signal);
    }
  }
}
