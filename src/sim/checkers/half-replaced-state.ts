/**
 * Checks that nothing uses a member's state while a snapshot replaces it, whether for a request, a peer, a task or a
 * callback. The checker traps access to the state itself, so it needs no list of callers.
 *
 *     `World.restore` is called      the values are forbidden
 *     it calls back                  so are the keys, the leases and the v2 store, which are loaded in slices
 *     the member runs again          all is allowed
 *
 * Users, alarms and members are replaced within one turn. Only the code that installs the snapshot is exempt.
 */

import type { ValueStore } from '../../mvcc/value-store.js';
import type { AssembledMember } from '../../server/assembly.js';
import { assert } from './checker.js';

/** Properties that reveal no content: memory and disk usage, and the lists of waiting readers. */
const allowed = {
  values: new Set(['space', 'memoryBytes', 'diskBytes', 'backlogBytes', 'checksum', 'sizeBytes', 'sizeInUseBytes']),
  store: new Set(['values', 'counters', 'log', 'pins', 'compactor', 'resets', 'isChanging', 'sizes']),
  leases: new Set(['memoryBytes']),
  v2: new Set(['memoryBytes', 'watchers', 'stats', 'listings']),
};

export class HalfReplacedState {
  #member: AssembledMember | undefined;
  #isReplacing = false;
  #isExempt = false;
  #trapRemovers: (() => void)[] = [];

  /** Wraps the value store in a proxy that checks each access. The storage engine keeps the unwrapped store. */
  guardValues(values: ValueStore): ValueStore {
    const methods = new Map<PropertyKey, unknown>();
    const get = (_: ValueStore, name: string) => {
      if (this.#isReplacing && !allowed.values.has(name)) this.#checkAccess(`values.${name}`);
      const found = Reflect.get(values, name);
      if (typeof found !== 'function' || name === 'checksum') return found;
      if (!methods.has(name)) methods.set(name, (...args: unknown[]) => Reflect.get(values, name).apply(values, args));
      return methods.get(name);
    };
    return new Proxy(values, { get });
  }

  attach(member: AssembledMember): void {
    const { restorer } = member;
    const { step } = restorer;
    this.#member = member;
    restorer.step = () => this.#exempt(() => step.call(restorer));
    restorer.addListener({ restoreEnded: () => this.#end() });
  }

  /** Called when the storage begins to replace the values. Returns a wrapper of `done` for it to call. */
  startRestore(done: () => void): () => void {
    this.#isReplacing = true;
    return () => {
      this.#exempt(done);
      const member = this.#member;
      if (member === undefined) return;
      for (const part of ['store', 'leases', 'v2'] as const)
        for (const name of namesOf(member[part]))
          if (!allowed[part].has(name))
            this.#trapRemovers.push(trap(member[part], name, () => this.#checkAccess(`${part}.${name}`)));
    };
  }

  #end(): void {
    this.#isReplacing = false;
    for (const release of this.#trapRemovers.splice(0)) release();
  }

  #exempt(fn: () => void): void {
    this.#isExempt = true;
    try {
      fn();
    } finally {
      this.#isExempt = false;
    }
  }

  #checkAccess(what: string): void {
    const isAllowed = this.#isExempt || this.#member?.mode.current !== 'restoring';
    assert(isAllowed, () => `half-replaced state: ${what} is used while a snapshot is installed`);
  }
}

function namesOf(object: object): Set<string> {
  const names = new Set([...Object.keys(object), ...Object.getOwnPropertyNames(Object.getPrototypeOf(object))]);
  names.delete('constructor');
  return names;
}

/** Calls `read` whenever the property is read. Returns a function that removes the trap. */
function trap(object: object, name: string, read: () => void): () => void {
  const own = Object.getOwnPropertyDescriptor(object, name);
  Object.defineProperty(object, name, {
    configurable: true,
    get() {
      read();
      return own === undefined ? Reflect.get(Object.getPrototypeOf(object), name, object) : own.value;
    },
    set(value) {
      if (own !== undefined) own.value = value;
    },
  });
  return () =>
    void (own === undefined ? Reflect.deleteProperty(object, name) : Object.defineProperty(object, name, own));
}
