/**
 * Becomes a part of the packages, whose code uses these timers and clocks instead of the global ones. So a member and its
 * clients go on while a test fakes the time of its own program. Test libraries replace the methods of `performance`, too.
 */
// biome-ignore lint/style/useNodejsImportProtocol: with the protocol, it would be this module.
import { performance as shared } from 'perf_hooks';

// biome-ignore lint/style/useNodejsImportProtocol: as above.
export { constants, PerformanceObserver } from 'perf_hooks';

const { Date: RealDate } = globalThis;

export { RealDate as Date };
export const { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = globalThis;

export const performance = {
  now: shared.now.bind(shared),
  timeOrigin: shared.timeOrigin,
  nodeTiming: shared.nodeTiming,
  eventLoopUtilization: shared.eventLoopUtilization?.bind(shared),
};
