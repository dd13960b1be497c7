/** Locks that many readers hold together, or one writer alone. */
import { randomUUID } from 'node:crypto';
import { LockHandle, type LockOptions, type Namespace, WaitQueue } from '../client/index.js';
import { withErrorContext } from './error-context.js';
import { checkedName, childOf } from './names.js';

export interface ReadWriteLock {
  /** Resolves when no writer holds the lock or has come earlier. */
  read(options?: LockOptions): Promise<LockHandle>;
  /** Resolves when all that came earlier have left. */
  write(options?: LockOptions): Promise<LockHandle>;
}

/**
 * Names a lock for readers and writers. They get it in the order in which they came, so neither can starve the others.
 *
 *     await using reading = await readWriteLock(etcd, 'catalogue').read();
 *
 * Go programs that use `recipe.NewRWMutex` with the same name share the lock.
 */
export function readWriteLock(etcd: Namespace, name: string): ReadWriteLock {
  checkedName(name, 'the name of a read-write lock');
  const [isReader, isWriter] = [childOf(`${name}/read/`), childOf(`${name}/write/`)];
  // A writer also waits for a plain lock of the same name, as it does in Go.
  const isPlain = childOf(`${name}/`);
  const filter = (key: string) => isReader(key) || isWriter(key) || isPlain(key);
  const take = async (kind: 'read' | 'write', prefix: string, options: LockOptions = {}) => {
    const line = new WaitQueue(etcd, name, { key: `${name}/${kind}/${randomUUID()}`, prefix, filter });
    return new LockHandle(await withErrorContext(`read-write lock '${name}'`, line.wait('', options)));
  };
  return {
    read: (options) => take('read', `${name}/write/`, options),
    write: (options) => take('write', `${name}/`, options),
  };
}
