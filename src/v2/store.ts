/**
 * The store of etcd's v2 API: files with values in directories, and one index that counts all changes.
 *
 *     request -> `Tree` changes -> event -> `History` and `Watchers`
 *
 * It is replicated state, so it changes only as entries are applied, and its clock is the time in the entry. A rejected
 * request changes nothing. The behavior matches etcd's, including its quirks.
 */
import type { Bytes } from '../base/bytes.js';
import type { Budget, Work } from '../base/tasks/work.js';
import type { ValueStore } from '../mvcc/value-store.js';
import type { V2Error } from './errors.js';
import { eventOf, type V2Event } from './event.js';
import { firstIndex, History } from './history.js';
import { type Escaped, emptyString, escapeJson, lengthOf } from './json-bytes.js';
import { Listing, type ListOptions } from './listing.js';
import type { Listings } from './listings.js';
import { type Content, expiryAtCreation, Node, nodeBytes, privateName } from './node.js';
import type { Change } from './page-rows.js';
import { Records } from './records.js';
import { StoreStats } from './stats.js';
import { Tree } from './tree.js';
import { Watchers } from './watchers.js';

/** The memory that the nodes may take. It must be the same on all members. */
const defaultBytesMax = 256 * 1024 ** 2;

export type V2Result = V2Event | V2Error;
export const isV2Error = <Other extends object>(result: Other | V2Error): result is V2Error => 'error' in result;

/** When the request was made, and when the node expires: Unix milliseconds, or `permanent`. */
export interface Times {
  readonly nowMs: number;
  readonly expiresMs: number;
}

export interface Write extends Times {
  readonly path: string;
  readonly value: Bytes;
  readonly isDirectory: boolean;
  /** Renews the TTL, keeps the value, and notifies no watcher. */
  readonly isRefresh: boolean;
}

/** The precondition of a request; an empty value and the index 0 match everything. */
export interface Comparison {
  readonly prevValue: string;
  readonly prevIndex: bigint;
}

/** `lost`: this member was restored from the snapshot of a member without the v2 store. */
export type StoreState = 'closed' | 'open' | 'lost';

export class V2Store {
  readonly #bytesMax: number;
  readonly #records: Records;
  readonly #tree: Tree;
  readonly #history = new History();
  readonly watchers = new Watchers();
  readonly listings: Listings;
  readonly stats = new StoreStats();
  state: StoreState = 'closed';
  index = firstIndex;

  constructor(values: ValueStore, bytesMax = defaultBytesMax) {
    this.#bytesMax = bytesMax;
    this.#records = new Records(values);
    this.#tree = new Tree(this.#records.journal);
    this.listings = this.#tree.listings;
  }

  /** The time at which the next node expires; `Infinity` if none does. */
  get nextExpiryMs(): number {
    return this.#tree.expiries.next?.expiresMs ?? Number.POSITIVE_INFINITY;
  }

  /** Marks the cluster as having a v2 store. */
  open(): void {
    if (this.state !== 'closed') return;
    this.state = 'open';
    this.#records.open();
  }

  /** Deletes the v2 store. This also resets the `lost` state. */
  close(): void {
    this.clear();
    this.#records.dropAll(Number.POSITIVE_INFINITY);
    this.watchers.clear();
  }

  /** Empties the store, so that `load` can fill it. */
  clear(): void {
    this.#tree.clear();
    this.#history.clear();
    this.#records.rewind();
    this.state = 'closed';
    this.index = firstIndex;
  }

  /**
   * Loads up to `max` more records. Returns true when all are loaded. `opened` says whether the cluster has a v2 store,
   * and `applied` is the index that is recorded with the data.
   */
  load(max: number, { opened, applied }: { readonly opened: boolean; readonly applied: number }): boolean {
    if (!this.#records.checkUsable(applied)) {
      this.state = opened ? 'lost' : 'closed';
      return this.#records.dropAll(max);
    }
    const sink = {
      event: (event: V2Event) => {
        this.index = event.index;
        this.#history.add(event);
      },
      change: (change: Change) => this.#tree.replay(change),
    };
    if (!this.#records.load(max, sink)) return false;
    this.state = 'open';
    return true;
  }

  /** Writes all changes to the records. Must not be called while a request is partly applied. */
  flush(): void {
    this.#records.write(this.#history, this.#tree.bytes);
  }

  /** Begins to read a node with its children. If that takes several turns, it must be opened in `listings`. */
  read(path: string, scope: ListOptions, nowMs: number): Listing | V2Error {
    const node = this.#tree.find(path, this.index);
    return isV2Error(node) ? node : new Listing(node, scope, { listings: this.listings, index: this.index, nowMs });
  }

  /** Whether a v2 user or role was ever created, or v2 authentication enabled. */
  get hasPrivateNodes(): boolean {
    return this.#tree.root.children?.has(privateName) === true;
  }

  /** The value of a file; undefined if there is none. */
  valueOf(path: string): string | undefined {
    const node = this.#tree.find(path, this.index);
    return isV2Error(node) || node.children !== undefined ? undefined : node.valueText;
  }

  /** The index of a node's last change; 0 if there is no such node. */
  modifiedIndexOf(path: string): number {
    const node = this.#tree.find(path, this.index);
    return isV2Error(node) ? 0 : node.modified;
  }

  /** The names that a listing of a directory shows. */
  namesIn(path: string): readonly string[] {
    const node = this.#tree.find(path, this.index);
    if (isV2Error(node)) return [];
    return [...(node.children?.values() ?? [])].filter(({ isHidden }) => !isHidden).map(({ name }) => name);
  }

  get root(): Node {
    return this.#tree.root;
  }

  /** Adds a node of another store, with its indexes. Its directory must have been added before. */
  importNode(node: Node): void {
    this.#tree.add(node, this.#tree.findNearest(node.path));
  }

  /** Creates a file or a directory that must not exist. */
  create(write: Write): V2Result {
    return this.stats.count('create', this.#put('create', write, escapeJson(write.value)));
  }

  /** Creates a file whose name is the next index, so that names are in the order of their creation. */
  createInOrder(write: Write): V2Result {
    const name = String(this.index + 1).padStart(20, '0');
    return this.create({ ...write, path: `${write.path}/${name}` });
  }

  /** Creates a file or a directory, or replaces a file. */
  set(write: Write): V2Result {
    if (!write.isRefresh) return this.stats.count('sets', this.#put('set', write, escapeJson(write.value)));
    const node = this.#tree.find(write.path, this.index);
    return this.stats.count('sets', isV2Error(node) ? node : this.#put('set', write, node.value));
  }

  #put(action: 'create' | 'set', write: Write, newValue: Escaped): V2Result {
    const { path, nowMs, isRefresh } = write;
    const { index } = this;
    if (path === '') return { error: 'rootReadOnly', cause: '/', index };
    const nearest = this.#tree.findNearest(path);
    const replaced = nearest.path.length === path.length ? nearest : undefined;
    if (replaced === undefined && nearest.children === undefined)
      return { error: 'notADirectory', cause: nearest.path, index };
    if (replaced !== undefined && action === 'create') return { error: 'keyExists', cause: path, index };
    if (replaced?.children !== undefined) return { error: 'notAFile', cause: path, index };
    const value = write.isDirectory ? emptyString : newValue;
    if (this.#wouldExceedLimit(nodeBytes(path, lengthOf(value)))) return noSpace(index);
    const before = replaced?.content;
    const now = { created: index + 1, modified: index + 1, expiresMs: expiryAtCreation(write.expiresMs), value };
    const node = this.#createNode(write, now, nearest);
    return this.#emit(eventOf({ action, index: index + 1, node, now, before, replaced, nowMs, isRefresh }));
  }

  /** Makes the node that `write` asks for. `nearest` is the file that it replaces, or the nearest directory. */
  #createNode({ path, isDirectory }: Write, content: Content, nearest: Node): Node {
    const replaces = nearest.children === undefined;
    if (replaces && !isDirectory) {
      this.#tree.update(nearest, content);
      return nearest;
    }
    if (replaces) this.#tree.remove(nearest);
    const node = new Node(path, isDirectory, content);
    this.#tree.add(node, replaces ? this.#tree.findNearest(path) : nearest);
    return node;
  }

  /** Changes the value and the TTL of a file, or the TTL of a directory. */
  update(write: Write): V2Result {
    return this.stats.count('update', this.#update(write));
  }

  #update(write: Write): V2Result {
    const { path, value } = write;
    const { index } = this;
    if (path === '') return { error: 'rootReadOnly', cause: '/', index };
    const node = this.#tree.find(path, index);
    if (isV2Error(node)) return node;
    if (node.children !== undefined && value.length > 0) return { error: 'notAFile', cause: path, index };
    return this.#change('update', node, write);
  }

  /** Like `update`, but only for a file that matches the comparison. */
  compareAndSwap(write: Write, comparison: Comparison): V2Result {
    return this.stats.count('compareAndSwap', this.#compareAndSwap(write, comparison));
  }

  #compareAndSwap(write: Write, comparison: Comparison): V2Result {
    if (write.path === '') return { error: 'rootReadOnly', cause: '/', index: this.index };
    const node = this.#findMatching(write.path, comparison);
    return isV2Error(node) ? node : this.#change('compareAndSwap', node, write);
  }

  #findMatching(path: string, { prevValue, prevIndex }: Comparison): Node | V2Error {
    const { index } = this;
    const node = this.#tree.find(path, index);
    if (isV2Error(node)) return node;
    if (node.children !== undefined) return { error: 'notAFile', cause: path, index };
    const causes = [
      ...(prevValue === '' || prevValue === node.valueText ? [] : [`[${prevValue} != ${node.valueText}]`]),
      ...(prevIndex === 0n || prevIndex === BigInt(node.modified) ? [] : [`[${prevIndex} != ${node.modified}]`]),
    ];
    return causes.length === 0 ? node : { error: 'compareFailed', cause: causes.join(' '), index };
  }

  /** As in etcd, the event of a directory has a new modified index, but the directory itself keeps its old one. */
  #change(action: 'update' | 'compareAndSwap', node: Node, write: Write): V2Result {
    const { expiresMs, nowMs, isRefresh } = write;
    const modified = this.index + 1;
    const before = node.content;
    const isFile = node.children === undefined;
    const value = isFile && !isRefresh ? escapeJson(write.value) : before.value;
    if (this.#wouldExceedLimit(lengthOf(value) - node.valueBytes)) return noSpace(this.index);
    const now = { created: node.created, modified, expiresMs, value };
    this.#tree.update(node, isFile ? now : { ...now, modified: node.modified });
    return this.#emit(eventOf({ action, index: modified, node, now, before, nowMs, isRefresh }));
  }

  delete(path: string, mode: { readonly isDirectory: boolean; readonly recursive: boolean }, nowMs: number): V2Result {
    return this.stats.count('delete', this.#delete(path, mode, nowMs));
  }

  #delete(path: string, mode: { readonly isDirectory: boolean; readonly recursive: boolean }, nowMs: number): V2Result {
    const { index } = this;
    if (path === '') return { error: 'rootReadOnly', cause: '/', index };
    const node = this.#tree.find(path, index);
    if (isV2Error(node)) return node;
    if (node.children !== undefined && !mode.recursive) {
      if (!mode.isDirectory) return { error: 'notAFile', cause: path, index };
      if (node.children.size > 0) return { error: 'directoryNotEmpty', cause: path, index };
    }
    return this.#remove('delete', node, nowMs);
  }

  compareAndDelete(path: string, comparison: Comparison, nowMs: number): V2Result {
    const node = this.#findMatching(path, comparison);
    const result = isV2Error(node) ? node : this.#remove('compareAndDelete', node, nowMs);
    return this.stats.count('compareAndDelete', result);
  }

  /** Removes the nodes that expire up to this time. Each removal increments the index. */
  *expire(untilMs: number, budget: Budget): Work<void> {
    for (let { next } = this.#tree.expiries; next !== undefined && next.expiresMs <= untilMs;) {
      this.#remove('expire', next, untilMs);
      this.stats.expired++;
      yield* this.#tree.sweep(budget);
      next = this.#tree.expiries.next;
    }
  }

  /** Drops the nodes inside removed directories. An entry that may remove a directory is complete only after this. */
  sweep(budget: Budget): Work<void> | undefined {
    return this.#tree.isSwept ? undefined : this.#tree.sweep(budget);
  }

  #remove(action: 'delete' | 'compareAndDelete' | 'expire', node: Node, nowMs: number): V2Event {
    const index = this.index + 1;
    const before = node.content;
    const now = { ...before, modified: index };
    this.#tree.remove(node);
    const event = eventOf({ action, index, node, now, before, nowMs, isRefresh: false });
    this.watchers.removed(event, node);
    return this.#emit(event);
  }

  #emit(event: V2Event): V2Event {
    this.index = event.index;
    this.#history.add(event);
    if (!event.isRefresh) this.watchers.changed(event);
    return event;
  }

  has(path: string): boolean {
    return this.#tree.find(path, this.index) instanceof Node;
  }

  /** Estimated memory use. The tree counts twice, to allow for uncollected garbage. */
  get memoryBytes(): number {
    return 2 * this.#tree.bytes + this.#history.bytes;
  }

  #wouldExceedLimit(moreBytes: number): boolean {
    return moreBytes > 0 && this.#tree.bytes + moreBytes > this.#bytesMax;
  }

  /**
   * The first event since an index that a watcher of `path` would have received. Undefined if it must wait for one.
   * Index 0 means the next index.
   */
  findPastEvent(path: string, recursive: boolean, since: number): V2Event | V2Error | undefined {
    if (since === 0 || since > this.index) return undefined;
    const { start } = this.#history;
    if (since >= start) return this.#history.find(path, recursive, since);
    const cause = `the requested history has been cleared [${start}/${since}]`;
    return { error: 'eventIndexCleared', cause, index: this.index };
  }
}

const noSpace = (index: number): V2Error => ({
  error: 'raftInternal',
  cause: 'etcdserver: mvcc: database space exceeded',
  index,
});
