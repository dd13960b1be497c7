/** The nodes of the v2 store, with their journal and the times at which they expire. */
import { check } from '../base/check.js';
import { Budget, cost, finish, type Work } from '../base/tasks/work.js';
import type { V2Error } from './errors.js';
import { ExpiryHeap } from './expiry-heap.js';
import type { Journal } from './journal.js';
import { emptyString, lengthOf } from './json-bytes.js';
import { Listings } from './listings.js';
import { type Content, Node, noExpiry, noPage, parentOf } from './node.js';
import type { Change } from './page-rows.js';

export class Tree {
  readonly #journal: Journal;
  readonly expiries = new ExpiryHeap();
  readonly listings = new Listings();
  root = implicitDirectory('', 0);
  /** The memory of all nodes, roughly. It is the same on all members. */
  bytes = 0;
  /** Removed directories whose nodes have yet to be swept. */
  #removed: Node[] = [];

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  clear(): void {
    this.listings.abortAll();
    this.root = implicitDirectory('', 0);
    this.expiries.clear();
    this.bytes = 0;
    this.#removed = [];
  }

  /** Finds a node, or returns the error. */
  find(path: string, index: number): Node | V2Error {
    const node = this.findNearest(path);
    if (node.path.length === path.length) return node;
    if (node.children === undefined) return { error: 'notADirectory', cause: node.path, index };
    return { error: 'keyNotFound', cause: path.slice(0, nameEnd(path, node.path.length + 1)), index };
  }

  /** The node at the longest prefix of `path` that exists. */
  findNearest(path: string): Node {
    let node = this.root;
    for (let start = 1; start <= path.length;) {
      const end = nameEnd(path, start);
      const child = node.children?.get(path.slice(start, end));
      if (child === undefined) break;
      node = child;
      start = end + 1;
    }
    return node;
  }

  /** Adds a node, and any missing directories below `nearest`, its closest existing ancestor. */
  add(node: Node, nearest: Node): void {
    for (let parent = nearest; parent !== node;) {
      parent = this.#insertToward(node, parent);
      this.#journal.append(parent);
    }
  }

  update(node: Node, content: Content): void {
    this.#assign(node, content);
    this.#journal.append(node);
  }

  /** Removes a node with everything in it. For a directory, call `sweep` to free the descendants. */
  remove(node: Node): void {
    this.#detach(node);
    this.#journal.append(node.path);
  }

  /** Replays a change from the journal. A directory's row may come after those of its children. */
  replay(change: Change): Change {
    let nearest = this.findNearest(typeof change === 'string' ? change : change.path);
    if (typeof change === 'string') {
      if (nearest.path === change) this.#detach(nearest);
      finish(this.sweep(new Budget()));
      return change;
    }
    if (nearest.path === change.path) this.#assign(nearest, change.content);
    else while (nearest !== change) nearest = this.#insertToward(change, nearest);
    return nearest;
  }

  /** Inserts `node` into `parent`, or the next directory on the way to it. Returns what it has inserted. */
  #insertToward(node: Node, parent: Node): Node {
    check(parent.children !== undefined, 'nothing is added below a file');
    const start = parent.path.length + 1;
    const end = nameEnd(node.path, start);
    const child = end === node.path.length ? node : implicitDirectory(node.path.slice(0, end), node.created);
    this.listings.beforeChange(parent);
    parent.children.set(node.path.slice(start, end), child);
    this.bytes += child.bytes;
    if (child.expiresMs !== noExpiry) this.expiries.add(child);
    return child;
  }

  #assign(node: Node, content: Content): void {
    this.listings.beforeChange(node);
    this.bytes += lengthOf(content.value) - node.valueBytes;
    this.expiries.remove(node);
    node.assign(content);
    if (node.expiresMs !== noExpiry) this.expiries.add(node);
  }

  #detach(node: Node): void {
    const parent = this.findNearest(parentOf(node.path));
    this.listings.beforeChange(parent);
    parent.children?.delete(node.name);
    this.#drop(node);
  }

  #drop(node: Node): void {
    node.page = noPage;
    this.expiries.remove(node);
    this.bytes -= node.bytes;
    this.listings.onRemove(node);
    if (node.children !== undefined && node.children.size > 0) this.#removed.push(node);
  }

  /** Frees the descendants of removed directories. No other request is applied before that is done. */
  *sweep(budget: Budget): Work<void> {
    for (let node = this.#removed.pop(); node !== undefined; node = this.#removed.pop()) {
      for (const child of node.children?.values() ?? []) {
        this.#drop(child);
        budget.left -= cost.change;
        if (budget.left <= 0) yield;
      }
    }
  }

  get isSwept(): boolean {
    return this.#removed.length === 0;
  }
}

const implicitDirectory = (path: string, index: number): Node =>
  new Node(path, true, { created: index, modified: index, expiresMs: noExpiry, value: emptyString });

/** The offset after the name that begins at `start`. */
function nameEnd(path: string, start: number): number {
  const end = path.indexOf('/', start);
  return end < 0 ? path.length : end;
}
