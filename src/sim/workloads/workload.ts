import type { Wait } from '../checkers/waits.js';
import type { SimHost } from '../machine/host.js';

/** A group of simulated clients that send requests until fault injection ends, and check the responses. */
export interface Workload {
  onStart?(host: SimHost): void;
  /** Called when a serving member may have produced responses. */
  poll?(host: SimHost): void;
  leave?(host: SimHost): void;
  /** Pending waits other than `Exchange` calls. All must finish once fault injection ends. */
  waits?(): Iterable<Wait>;
}
