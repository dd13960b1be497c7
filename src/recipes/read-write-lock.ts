/** Read-write locks: many readers, or one writer. */

import { randomUUID } from 'node:crypto';
import { checkNoOptions } from '../base/call-options.js';
import { blockersOfReader, blockersOfWriter } from '../base/keys/lock-keys.js';
import { LockHandle, type LockOptions, type Namespace, WaitQueue } from '../client/index.js';
import { withErrorContext } from './error-context.js';
import { checkedName } from './names.js';

/** A lock for many readers or one writer, as returned by `readWriteLock`. */
export interface ReadWriteLock {
  /** Acquires a read lock. Resolves when no writer holds the lock or is waiting ahead of this reader. */
  read(options?: LockOptions): Promise<LockHandle>;
  /** Acquires the write lock. Resolves when all earlier readers and writers have left. */
  write(options?: LockOptions): Promise<LockHandle>;
}

/**
 * Returns the read-write lock with this name. It is granted in request order, so neither readers nor writers starve.
 *
 *     await using reading = await readWriteLock(etcd, 'catalogue').read();
 *
 * It is compatible with Go clients that use `recipe.NewRWMutex` with the same name.
 */
export function readWriteLock(etcd: Namespace, name: string): ReadWriteLock;
export function readWriteLock(etcd: Namespace, name: string, unexpected: object = {}): ReadWriteLock {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a read-write lock');
  const take = async (kind: 'read' | 'write', prefix: string, options: LockOptions = {}) => {
    const filter = kind === 'read' ? blockersOfReader(name) : blockersOfWriter(name);
    const waitQueue = new WaitQueue(etcd, name, { key: `${name}/${kind}/${randomUUID()}`, prefix, filter });
    return new LockHandle(await withErrorContext(`read-write lock '${name}'`, waitQueue.wait('', options)));
  };
  return {
    read: (options) => take('read', `${name}/write/`, options),
    write: (options) => take('write', `${name}/`, options),
  };
}
