/** The interface through which a server reads the lifecycle state and reports events. */
import type { LifecycleReporter } from '../../member/ports/error-boundary.js';
import type { RepairDirectory } from '../damage/directory.js';
import type { Lifecycle, LifecycleEvent } from './lifecycle.js';

export interface LifecycleLink extends LifecycleReporter {
  readonly lifecycle: Lifecycle;
  /** Undefined if the member has no data directory. */
  readonly directory: RepairDirectory | undefined;
  report(event: LifecycleEvent): void;
}
