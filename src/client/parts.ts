/** The state shared by all objects of one client. */
import type { Caller } from './caller.js';
import type { Monitor } from './channel/monitor.js';
import type { LeaseKeeper } from './lease/keeper.js';
import type { WatchHub } from './watch/hub.js';

export interface ClientParts {
  readonly caller: Caller;
  readonly monitor: Monitor;
  readonly watches: WatchHub;
  readonly keeper: LeaseKeeper;
  readonly requestTimeoutMs: number;
}
