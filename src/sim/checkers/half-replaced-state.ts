/**
 * Checks that nothing uses a member's state while a snapshot replaces it, whether for a request, a peer, a task or a
 * callback. The checker sits on the state itself, so it needs no list of those.
 *
 *     `World.restore` is called      the values are forbidden
 *     it calls back                  so are the keys, the leases and the v2 store, which are loaded in slices
 *     the member runs again          all is allowed
 *
 * Users, alarms and members are replaced within one turn. Only the code that installs the snapshot is exempt.
 */
import type { Assembled } from '../../member/assembly.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { rule } from './checker.js';

/** What says nothing about the content: the use of memory and disk, and the lists of readers that wait. */
const harmless = {
  values: new Set(['space', 'memoryBytes', 'diskBytes', 'backlogBytes', 'checksum', 'sizeBytes', 'sizeInUseBytes']),
  store: new Set(['values', 'counters', 'log', 'pins', 'compactor', 'resets', 'isChanging', 'sizes']),
  leases: new Set(['memoryBytes']),
  v2: new Set(['memoryBytes', 'watchers', 'stats', 'listings']),
};

export class HalfReplacedState {
  #member: Assembled | undefined;
  #isReplacing = false;
  #isExempt = false;
  #releases: (() => void)[] = [];

  /** Returns the values to give to the member. The storage engine keeps the original. */
  guardValues(values: ValueStore): ValueStore {
    const methods = new Map<PropertyKey, unknown>();
    const get = (_: ValueStore, name: string) => {
      if (this.#isReplacing && !harmless.values.has(name)) this.#used(`values.${name}`);
      const found = Reflect.get(values, name);
      if (typeof found !== 'function' || name === 'checksum') return found;
      if (!methods.has(name)) methods.set(name, (...args: unknown[]) => Reflect.get(values, name).apply(values, args));
      return methods.get(name);
    };
    return new Proxy(values, { get });
  }

  watch(member: Assembled): void {
    const { restoring } = member;
    const { step } = restoring;
    this.#member = member;
    restoring.step = () => this.#exempt(() => step.call(restoring));
    restoring.follow({ ended: () => this.#end() });
  }

  /** Called when the storage begins to replace the values. Returns `done`, for the storage to call. */
  begin(done: () => void): () => void {
    this.#isReplacing = true;
    return () => {
      this.#exempt(done);
      const member = this.#member;
      if (member === undefined) return;
      for (const part of ['store', 'leases', 'v2'] as const)
        for (const name of namesOf(member[part]))
          if (!harmless[part].has(name))
            this.#releases.push(trap(member[part], name, () => this.#used(`${part}.${name}`)));
    };
  }

  #end(): void {
    this.#isReplacing = false;
    for (const release of this.#releases.splice(0)) release();
  }

  #exempt(act: () => void): void {
    this.#isExempt = true;
    try {
      act();
    } finally {
      this.#isExempt = false;
    }
  }

  #used(what: string): void {
    const isAllowed = this.#isExempt || this.#member?.mode.current !== 'restoring';
    rule(isAllowed, () => `half-replaced state: ${what} is used while a snapshot is installed`);
  }
}

function namesOf(object: object): Set<string> {
  const names = new Set([...Object.keys(object), ...Object.getOwnPropertyNames(Object.getPrototypeOf(object))]);
  names.delete('constructor');
  return names;
}

/** Calls `read` whenever a field, a getter or a method of the object is read. The result ends that. */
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
