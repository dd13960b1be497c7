/** The ways in which programs differ without any right to fare worse: the client's options, and their use of the event loop. */
import type { Random } from '../../base/random.js';
import type { Interceptor } from '../../client/index.js';
import type { ClientOptions, Deployment } from './deployment.js';
import { type Program, sleep } from './runtime.js';

const delayRequest: Interceptor = (next) => async (request) => {
  await sleep(1);
  return next({ ...request });
};

/** Each puts a wrapper around the channel, or gives it more to do. */
export const clientStyles = {
  ordered: { ordered: true },
  intercepted: { interceptors: [delayRequest] },
  'with headers': { headers: () => ({ 'x-tenant': 'acme' }) },
} satisfies Record<string, ClientOptions>;

export function drawStyles(random: Random): { readonly names: string[]; readonly options: ClientOptions } {
  const drawn = Object.entries(clientStyles).filter(() => random.oneIn(3));
  return { names: drawn.map(([name]) => name), options: Object.assign({}, ...drawn.map(([, options]) => options)) };
}

/** Their failover may take a few of their pauses longer. */
export const busyPrograms = new WeakSet<Program>();

/**
 * Makes a program compute for `blockMs` at a time, for as long as `isActive` says. In between, its event loop runs
 * briefly.
 */
export function keepBusy(deployment: Deployment, program: Program, blockMs: number, isActive = () => true): void {
  busyPrograms.add(program);
  deployment.spawn(async () => {
    for (; isActive(); await sleep(blockMs + 10))
      program.pausedUntilMs = Math.max(program.pausedUntilMs, deployment.nowMs + blockMs);
  });
}
