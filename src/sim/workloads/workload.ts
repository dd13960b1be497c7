import type { Wait } from '../checkers/waits.js';
import type { SimHost } from '../machine/host.js';

/** Clients with one purpose. They act by themselves until the faults end, and check the responses. */
export interface Workload {
  onStart?(host: SimHost): void;
  /** Called when a process that serves may have output. */
  poll?(host: SimHost): void;
  leave?(host: SimHost): void;
  /** What it waits for beyond its calls through the `Exchange`. All of that must end once the faults have. */
  waits?(): Iterable<Wait>;
}
