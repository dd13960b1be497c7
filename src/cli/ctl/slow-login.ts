/** Extends the login timeout while the member stays responsive, because password hashing is deliberately slow. */
import { setTimeout } from 'node:timers/promises';
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { EtcdError } from '../../client/errors.js';
import { maintenanceService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { exitCode, Failure, isNoResponse } from './failure.js';

export interface LoginOptions extends CallOptions {
  readonly endpoint: string;
  /** The login timeout. Applies only while the member responds to probes within `timeoutMs`. Default: `timeoutMs`. */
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

/**
 * Runs `attempt`, which may involve a login, and fails early if the member stops responding to probes. `requireLeader`
 * says whether the login needs a quorum.
 */
export async function waitWhileResponsive<T>(
  channel: Pick<Channel, 'call'>,
  via: LoginOptions,
  { requireLeader }: { readonly requireLeader: boolean },
  attempt: (via: LoginOptions) => Promise<T>,
): Promise<T> {
  if (via.loginMs === undefined) return attempt(via);
  const controller = new AbortController();
  const { signal } = controller;
  let hasResponded = false;
  async function probe(): Promise<never> {
    for (;;) {
      await setTimeout(probeEveryMs, undefined, { signal });
      // An authentication error also proves that the member is alive.
      await channel.call(maintenanceService.status, {}, { ...via, token: '', requireLeader, signal }).catch((cause) => {
        if (signal.aborted || isNoResponse(cause)) throw cause;
      });
      hasResponded = true;
    }
  }
  const result = attempt({ ...via, timeoutMs: via.loginMs }).catch((cause: unknown) => {
    const isTimeout = cause instanceof EtcdError && cause.code === grpcCode.deadlineExceeded;
    throw isTimeout && hasResponded ? new SlowLogin(via.endpoint) : cause;
  });
  try {
    return await Promise.race([result, probe()]);
  } finally {
    controller.abort();
  }
}
