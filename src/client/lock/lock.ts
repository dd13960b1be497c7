/** Distributed mutual exclusion. */
import { LockHandle } from './lock-handle.js';

/**
 * A held lock, as returned by `etcd.lock`.
 *
 *     await using lock = await etcd.lock('jobs/42');
 *     await work({ signal: lock.signal });
 *
 * It is compatible with Go clients that use `concurrency.NewMutex` with the same name.
 */
export class Lock extends LockHandle {}
