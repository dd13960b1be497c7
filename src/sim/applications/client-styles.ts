/** Variations of programs that must not weaken any guarantee: client options, and a blocked event loop. */
import type { Random } from '../../base/random.js';
import type { Interceptor } from '../../client/index.js';
import type { ClientOptions, Deployment } from './deployment.js';
import { type Program, sleep } from './runtime.js';

const delayRequest: Interceptor = (next) => async (request) => {
  await sleep(1);
  return next({ ...request });
};

/** Client options that wrap the channel, or add work to each call. */
export const clientStyles = {
  ordered: { ordered: true },
  intercepted: { interceptors: [delayRequest] },
  'with headers': { headers: () => ({ 'x-tenant': 'acme' }) },
} satisfies Record<string, ClientOptions>;

export function randomStyles(random: Random): { readonly names: string[]; readonly options: ClientOptions } {
  const drawn = Object.entries(clientStyles).filter(() => random.oneIn(3));
  return { names: drawn.map(([name]) => name), options: Object.assign({}, ...drawn.map(([, options]) => options)) };
}

/** Programs that block their event loop. Their failover may take a few pauses longer. */
export const busyPrograms = new WeakSet<Program>();

/** Blocks a program's event loop for `blockMs` at a time, with short breaks, while `isActive` returns true. */
export function keepBusy(deployment: Deployment, program: Program, blockMs: number, isActive = () => true): void {
  busyPrograms.add(program);
  deployment.spawn(async () => {
    for (; isActive(); await sleep(blockMs + 10))
      program.pausedUntilMs = Math.max(program.pausedUntilMs, deployment.nowMs + blockMs);
  });
}
