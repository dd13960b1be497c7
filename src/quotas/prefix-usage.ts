/**
 * Counts the keys and live bytes of every prefix that has a rule, and of the children of such prefixes.
 *
 * A tenant is first counted from the key index, in slices, and then tracks the store's changes to the counted keys. The
 * table of children is a bounded cache. An evicted child is counted again when it is next written to.
 *
 * Invariant: a tenant's counts are those of its live keys before `uncountedFrom`, also in the middle of a transaction.
 */
import { type Bytes, compareBytes, concatBytes, startsWith, utf8 } from '../base/bytes.js';
import { endOfPrefix } from '../base/keys/range-ends.js';
import { type Slices, type Task, type TaskQueue, untilWoken } from '../base/tasks/task-queue.js';
import type { SizeListener } from '../mvcc/changes.js';
import type { KeyIndex, KeyVisitor } from '../mvcc/key-index.js';
import { exceptedPrefixes, type Rule } from './rules.js';
import { NamedTenant, Tenant } from './tenant.js';

/** Children whose names differ only after this length count as one. */
const childNameBytesMax = 256;
/** A new child with no more keys than this is counted at once. */
const inlineKeysMax = 16;
const keysPerStep = 64;
/** A full table evicts the emptiest of this many children. */
const evictionSample = 8;

/** A prefix that rules name. */
interface Scope {
  readonly name: string;
  readonly prefix: Bytes;
  /** The longest other scope that contains this one. */
  outer: Scope | undefined;
  own: Tenant | undefined;
  childRules: readonly Rule[];
  /** The rules that are left for the children that an `except` names, by their suffixes. */
  readonly exceptions: Map<string, readonly Rule[]>;
  readonly children: Map<string, Child>;
}

const rulesOfChild = (scope: Scope, suffix: string) => scope.exceptions.get(suffix) ?? scope.childRules;

class Child extends Tenant {
  constructor(
    readonly scope: Scope,
    /** What follows the scope's prefix, with one character for each byte. */
    readonly suffix: string,
  ) {
    super(rulesOfChild(scope, suffix));
  }

  get name(): Bytes {
    const suffix = new Uint8Array(this.suffix.length);
    for (let i = 0; i < suffix.length; i++) suffix[i] = this.suffix.charCodeAt(i);
    return concatBytes([this.scope.prefix, suffix]);
  }
}

export interface PrefixUsageDeps {
  readonly index: KeyIndex;
  readonly taskQueue: TaskQueue;
  readonly childrenMax: number;
  /** Each step visits up to 64 keys. */
  readonly stepsPerSlice: number;
  nowMs(): number;
}

export class PrefixUsage implements SizeListener {
  readonly #deps: PrefixUsageDeps;
  /** In the order of their prefixes. */
  readonly #scopes: Scope[] = [];
  #children: Child[] = [];
  #nextCandidate = 0;
  readonly #uncounted = new Set<Tenant>();
  /** Where the search for existing children continues in each scope. */
  #searches: { readonly scope: Scope; from: Bytes }[] = [];
  readonly #task: Task;

  constructor(rules: readonly Rule[], deps: PrefixUsageDeps) {
    this.#deps = deps;
    this.#task = deps.taskQueue.start(this.#countAll());
    this.setRules(rules);
  }

  /** A tenant that exists under the old and new rules keeps its counts, even if its limits change. */
  setRules(rules: readonly Rule[]): void {
    const old = new Map(this.#scopes.splice(0).map((scope) => [scope.name, scope]));
    const byName = new Map<string, Rule[]>();
    for (const rule of rules) byName.set(rule.name, [...(byName.get(rule.name) ?? []), rule]);
    const scopes = [...byName.keys()].map((name) => old.get(name) ?? emptyScope(name));
    for (const scope of scopes.sort((a, b) => compareBytes(a.prefix, b.prefix))) {
      scope.outer = this.#innermost(scope.prefix);
      this.#scopes.push(scope);
    }
    for (const scope of new Set([...scopes, ...old.values()])) {
      const scopeRules = byName.get(scope.name) ?? [];
      this.#setOwnRules(
        scope,
        scopeRules.filter(({ subject }) => subject === 'prefix'),
      );
      this.#setChildRules(
        scope,
        scopeRules.filter(({ subject }) => subject === 'eachChildOf'),
      );
    }
    this.#children = this.#children.filter(({ scope }) => scope.childRules.length > 0);
    this.#searches = this.#searches.filter(({ scope }) => scope.childRules.length > 0);
    this.#task.wakeIfIdle();
  }

  #setOwnRules(scope: Scope, rules: readonly Rule[]): void {
    if (rules.length === 0) {
      if (scope.own !== undefined) this.#uncounted.delete(scope.own);
      scope.own = undefined;
    } else if (scope.own === undefined) {
      scope.own = new NamedTenant(rules, scope.prefix);
      scope.own.uncountedFrom = scope.prefix;
      this.#uncounted.add(scope.own);
    } else scope.own.setRules(rules);
  }

  #setChildRules(scope: Scope, rules: readonly Rule[]): void {
    if (scope.childRules.length === 0) this.#searches.push({ scope, from: scope.prefix });
    scope.childRules = rules;
    scope.exceptions.clear();
    for (const rule of rules)
      for (const prefix of exceptedPrefixes(rule)) {
        const suffix = String.fromCharCode(
          ...utf8(prefix).subarray(scope.prefix.length).subarray(0, childNameBytesMax),
        );
        scope.exceptions.set(
          suffix,
          rulesOfChild(scope, suffix).filter((each) => each !== rule),
        );
      }
    for (const child of scope.children.values())
      if (rules.length > 0) child.setRules(rulesOfChild(scope, child.suffix));
      else this.#uncounted.delete(child);
    if (rules.length === 0) scope.children.clear();
  }

  close(): void {
    this.#task.cancel();
  }

  get isCounting(): boolean {
    return this.#uncounted.size + this.#searches.length > 0;
  }

  get tenants(): Tenant[] {
    return this.#scopes.flatMap(({ own }) => own ?? []).concat(this.#children);
  }

  /** The tenants that a key belongs to, the innermost first. */
  tenantsOf(key: Bytes): Tenant[] {
    const tenants: Tenant[] = [];
    for (let scope = this.#innermost(key); scope !== undefined; scope = scope.outer) {
      const suffix = childSuffix(scope, key);
      if (suffix !== undefined) tenants.push(scope.children.get(suffix) ?? this.#addChild(scope, suffix));
      if (scope.own !== undefined) tenants.push(scope.own);
    }
    return tenants;
  }

  resized(key: Bytes, beforeBytes: number, afterBytes: number): void {
    if (beforeBytes === afterBytes) return;
    for (let scope = this.#innermost(key); scope !== undefined; scope = scope.outer) {
      if (scope.own !== undefined && hasCounted(scope.own, key)) scope.own.resized(beforeBytes, afterBytes);
      const suffix = childSuffix(scope, key);
      if (suffix === undefined) continue;
      const child = scope.children.get(suffix);
      if (child !== undefined && hasCounted(child, key)) child.resized(beforeBytes, afterBytes);
      // A new child finds this change in the index.
      else if (child === undefined && afterBytes > 0) this.#addChild(scope, suffix);
    }
  }

  /** Every scope that contains the key also contains the last scope that sorts at or before it. */
  #innermost(key: Bytes): Scope | undefined {
    let low = 0;
    for (let high = this.#scopes.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#scopes[middle] as Scope).prefix, key) <= 0) low = middle + 1;
      else high = middle;
    }
    let scope = low === 0 ? undefined : this.#scopes[low - 1];
    while (scope !== undefined && !startsWith(key, scope.prefix)) scope = scope.outer;
    return scope;
  }

  #addChild(scope: Scope, suffix: string): Child {
    const child = new Child(scope, suffix);
    const { length } = this.#children;
    this.#children[length < this.#deps.childrenMax ? length : this.#evictChild()] = child;
    scope.children.set(suffix, child);
    this.#count(child, inlineKeysMax);
    if (child.uncountedFrom !== undefined) {
      this.#uncounted.add(child);
      this.#task.wakeIfIdle();
    }
    return child;
  }

  /** Returns the index that it has freed. */
  #evictChild(): number {
    const nowMs = this.#deps.nowMs();
    let [index, lowest] = [0, Infinity];
    for (let i = 0; i < evictionSample; i++) {
      this.#nextCandidate = (this.#nextCandidate + 1) % this.#children.length;
      const fullness = (this.#children[this.#nextCandidate] as Child).fullness(nowMs);
      if (fullness < lowest) [index, lowest] = [this.#nextCandidate, fullness];
    }
    const child = this.#children[index] as Child;
    child.scope.children.delete(child.suffix);
    this.#uncounted.delete(child);
    return index;
  }

  *#countAll(): Slices {
    for (;;) {
      yield this.isCounting ? 0 : untilWoken;
      for (let step = 0; step < this.#deps.stepsPerSlice && this.isCounting; step++) {
        const [tenant] = this.#uncounted;
        if (tenant === undefined) this.#findChild();
        else this.#count(tenant, keysPerStep);
      }
    }
  }

  /** Starts or continues a tenant's count. */
  #count(tenant: Tenant, keysMax: number): void {
    const add: KeyVisitor = (_, { storedBytes }) => {
      tenant.keys++;
      tenant.liveBytes += storedBytes;
      return true;
    };
    const { name, uncountedFrom = name } = tenant;
    tenant.uncountedFrom = this.#deps.index.scan(uncountedFrom, endOfPrefix(name), 0, add, keysMax);
    if (tenant.uncountedFrom === undefined) this.#uncounted.delete(tenant);
  }

  #findChild(): void {
    const search = this.#searches.at(-1);
    if (search === undefined) return;
    const { scope } = search;
    let suffix: string | undefined;
    const visit: KeyVisitor = (key) => {
      suffix = childSuffix(scope, key);
      return suffix === undefined;
    };
    let next = this.#deps.index.scan(search.from, endOfPrefix(scope.prefix), 0, visit, keysPerStep);
    if (suffix !== undefined) next = endOfPrefix((scope.children.get(suffix) ?? this.#addChild(scope, suffix)).name);
    if (next === undefined) this.#searches.pop();
    else search.from = next;
  }
}

const emptyScope = (name: string): Scope => ({
  name,
  prefix: utf8(name),
  outer: undefined,
  own: undefined,
  childRules: [],
  exceptions: new Map(),
  children: new Map(),
});

const hasCounted = ({ uncountedFrom }: Tenant, key: Bytes): boolean =>
  uncountedFrom === undefined || compareBytes(key, uncountedFrom) < 0;

/** A child ends with the same separator as its parent. Undefined if the key lies in no child that has rules. */
function childSuffix({ prefix, childRules }: Scope, key: Bytes): string | undefined {
  if (childRules.length === 0) return undefined;
  const separator = prefix[prefix.length - 1];
  const codes: number[] = [];
  for (let at = prefix.length; at < key.length; at++)
    if (codes.push(key[at] as number) === childNameBytesMax || key[at] === separator)
      return String.fromCharCode(...codes);
  return undefined;
}
