/**
 * Counts the keys and live bytes of every prefix that has a rule, and of the children of such prefixes.
 *
 * A background scan of the key index computes a tenant's initial counts, and store changes then update them. The table
 * of children is a bounded cache. An evicted child is counted again when it is next written to.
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
/** A new child with at most this many keys is counted synchronously. */
const inlineKeysMax = 16;
const keysPerStep = 64;
/** Eviction samples this many children and picks the one that uses the least of its quota. */
const evictionSample = 8;

/** A prefix that appears in at least one rule. */
interface PrefixScope {
  readonly name: string;
  readonly prefix: Bytes;
  /** The longest other scope that contains this one. */
  outer: PrefixScope | undefined;
  tenant: Tenant | undefined;
  childRules: readonly Rule[];
  /** For each child listed under `except`, the rules that still apply to it. Keyed by suffix. */
  readonly exceptions: Map<string, readonly Rule[]>;
  readonly children: Map<string, ChildTenant>;
}

const rulesOfChild = (scope: PrefixScope, suffix: string) => scope.exceptions.get(suffix) ?? scope.childRules;

class ChildTenant extends Tenant {
  constructor(
    readonly scope: PrefixScope,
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
  readonly #scopes: PrefixScope[] = [];
  #children: ChildTenant[] = [];
  #nextCandidate = 0;
  readonly #uncounted = new Set<Tenant>();
  /** Where the search for existing children continues in each scope. */
  #searches: { readonly scope: PrefixScope; from: Bytes }[] = [];
  readonly #task: Task;

  constructor(rules: readonly Rule[], deps: PrefixUsageDeps) {
    this.#deps = deps;
    this.#task = deps.taskQueue.start(this.#countAll());
    this.setRules(rules);
  }

  /** Replaces the rules. A tenant that exists before and after keeps its counts, even if its limits change. */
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

  #setOwnRules(scope: PrefixScope, rules: readonly Rule[]): void {
    if (rules.length === 0) {
      if (scope.tenant !== undefined) this.#uncounted.delete(scope.tenant);
      scope.tenant = undefined;
    } else if (scope.tenant === undefined) {
      scope.tenant = new NamedTenant(rules, scope.prefix);
      scope.tenant.uncountedFrom = scope.prefix;
      this.#uncounted.add(scope.tenant);
    } else scope.tenant.setRules(rules);
  }

  #setChildRules(scope: PrefixScope, rules: readonly Rule[]): void {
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
    return this.#scopes.flatMap(({ tenant }) => tenant ?? []).concat(this.#children);
  }

  /** The tenants that a key belongs to, the innermost first. */
  tenantsOf(key: Bytes): Tenant[] {
    const tenants: Tenant[] = [];
    for (let scope = this.#innermost(key); scope !== undefined; scope = scope.outer) {
      const suffix = childSuffix(scope, key);
      if (suffix !== undefined) tenants.push(scope.children.get(suffix) ?? this.#addChild(scope, suffix));
      if (scope.tenant !== undefined) tenants.push(scope.tenant);
    }
    return tenants;
  }

  resized(key: Bytes, beforeBytes: number, afterBytes: number): void {
    if (beforeBytes === afterBytes) return;
    for (let scope = this.#innermost(key); scope !== undefined; scope = scope.outer) {
      if (scope.tenant !== undefined && hasCounted(scope.tenant, key)) scope.tenant.resized(beforeBytes, afterBytes);
      const suffix = childSuffix(scope, key);
      if (suffix === undefined) continue;
      const child = scope.children.get(suffix);
      if (child !== undefined && hasCounted(child, key)) child.resized(beforeBytes, afterBytes);
      // The new child's initial index scan includes this change.
      else if (child === undefined && afterBytes > 0) this.#addChild(scope, suffix);
    }
  }

  /** Returns the longest scope that contains `key`: the last one that sorts at or before it, or an ancestor of that. */
  #innermost(key: Bytes): PrefixScope | undefined {
    let low = 0;
    for (let high = this.#scopes.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.#scopes[middle] as PrefixScope).prefix, key) <= 0) low = middle + 1;
      else high = middle;
    }
    let scope = low === 0 ? undefined : this.#scopes[low - 1];
    while (scope !== undefined && !startsWith(key, scope.prefix)) scope = scope.outer;
    return scope;
  }

  #addChild(scope: PrefixScope, suffix: string): ChildTenant {
    const child = new ChildTenant(scope, suffix);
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

  /** Evicts a child and returns its index in `#children`. */
  #evictChild(): number {
    const nowMs = this.#deps.nowMs();
    let [index, lowest] = [0, Infinity];
    for (let i = 0; i < evictionSample; i++) {
      this.#nextCandidate = (this.#nextCandidate + 1) % this.#children.length;
      const fullness = (this.#children[this.#nextCandidate] as ChildTenant).usageRatio(nowMs);
      if (fullness < lowest) [index, lowest] = [this.#nextCandidate, fullness];
    }
    const child = this.#children[index] as ChildTenant;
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

const emptyScope = (name: string): PrefixScope => ({
  name,
  prefix: utf8(name),
  outer: undefined,
  tenant: undefined,
  childRules: [],
  exceptions: new Map(),
  children: new Map(),
});

const hasCounted = ({ uncountedFrom }: Tenant, key: Bytes): boolean =>
  uncountedFrom === undefined || compareBytes(key, uncountedFrom) < 0;

/** Returns the key's next path segment, with its separator. Undefined if there is none, or no rule for children. */
function childSuffix({ prefix, childRules }: PrefixScope, key: Bytes): string | undefined {
  if (childRules.length === 0) return undefined;
  const separator = prefix[prefix.length - 1];
  const codes: number[] = [];
  for (let at = prefix.length; at < key.length; at++)
    if (codes.push(key[at] as number) === childNameBytesMax || key[at] === separator)
      return String.fromCharCode(...codes);
  return undefined;
}
