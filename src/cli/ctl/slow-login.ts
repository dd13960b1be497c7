/**
 * Waits for a login for as long as the member shows that it runs. Checking a password is slow on purpose, so the time
 * that a member has for other answers is too short for it.
 */
import { setTimeout } from 'node:timers/promises';
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { EtcdError } from '../../client/errors.js';
import { maintenanceService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { exitCode, Failure, isUnanswered } from './failure.js';

export interface LoginOptions extends CallOptions {
  readonly endpoint: string;
  /** How long a login may take at a member that answers other calls within `timeoutMs`. Default: `timeoutMs`. */
  readonly loginMs?: number;
}

export class SlowLogin extends Failure {
  constructor(endpoint: string) {
    super(
      `a member is running at ${endpoint}, but did not verify your password in time. Raise the timeout with --command-timeout=5m`,
      exitCode.error,
    );
  }
}

const probeEveryMs = 250;

/** `attempt` is a login, or a call that may have to wait for one. `requireLeader` says whether that login needs a quorum. */
export async function whileAnswering<T>(
  channel: Pick<Channel, 'call'>,
  via: LoginOptions,
  { requireLeader }: { readonly requireLeader: boolean },
  attempt: (via: LoginOptions) => Promise<T>,
): Promise<T> {
  if (via.loginMs === undefined) return attempt(via);
  const ending = new AbortController();
  const { signal } = ending;
  let hasAnswered = false;
  async function untilSilent(): Promise<never> {
    for (;;) {
      await setTimeout(probeEveryMs, undefined, { signal });
      // A refusal for the missing token is an answer too.
      await channel.call(maintenanceService.status, {}, { ...via, token: '', requireLeader, signal }).catch((cause) => {
        if (signal.aborted || isUnanswered(cause)) throw cause;
      });
      hasAnswered = true;
    }
  }
  const attempted = attempt({ ...via, timeoutMs: via.loginMs }).catch((cause: unknown) => {
    const isLate = cause instanceof EtcdError && cause.code === grpcCode.deadlineExceeded;
    throw isLate && hasAnswered ? new SlowLogin(via.endpoint) : cause;
  });
  try {
    return await Promise.race([attempted, untilSilent()]);
  } finally {
    ending.abort();
  }
}
