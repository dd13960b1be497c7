/** Locks that one process in the whole cluster holds at a time. */
import { LockHandle } from './lock-handle.js';

/**
 * A lock that is held. `etcd.lock` waits for one.
 *
 *     await using lock = await etcd.lock('jobs/42');
 *     await work({ signal: lock.signal });
 *
 * Go programs that use `concurrency.NewMutex` with the same name wait for the same lock.
 */
export class Lock extends LockHandle {}
