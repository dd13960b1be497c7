// Proves: a recording takes as long as the client asks for, and ends when the client leaves.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard } from '../../auth/guard.js';
import { Exchange, type Receiver } from '../exchange.js';
import { debugRoutes } from './debug-pages.js';
import type { Profiler } from './profiler.js';

class Request extends Exchange {
  ended = false;
  readonly writable = true;

  constructor(query: string) {
    super({ method: 'GET', path: '', query, host: '', headers: {}, secure: false }, 0);
  }

  protected writeHead(): void {}
  write(): void {}
  abort(): void {}
  pause(): void {}
  resume(): void {}
  end(): void {
    this.ended = true;
  }
}

test('how long a recording takes', () => {
  const events: string[] = [];
  const profiler: Profiler = {
    recordCpu(seconds) {
      events.push(`begins for ${seconds} s`);
      return () => events.push('ends');
    },
    heap: () => ({
      head: { callFrame: { functionName: '', url: '', lineNumber: 0, columnNumber: 0 }, selfSize: 0, children: [] },
    }),
    pprof: { cpu: () => new Uint8Array(), heap: () => new Uint8Array() },
    sendHeapSnapshot: () => ({}),
  };
  const routes = debugRoutes({
    profiler,
    gzip: undefined,
    argv: [],
    guard: allowAllGuard,
    beforePause: (ready) => ready(),
  });
  const ask = (query: string): Receiver => {
    const receiver = routes.get('/debug/pprof/profile')?.(new Request(query)) ?? {};
    receiver.received?.();
    return receiver;
  };
  for (const query of ['', 'seconds=5', 'seconds=-1', 'seconds=x', 'seconds=1e99', 'seconds=99999']) ask(query);
  ask('seconds=9').canceled?.();
  deepEqual(events, [...[30, 5, 30, 30, 1, 3600, 9].map((seconds) => `begins for ${seconds} s`), 'ends']);
});
