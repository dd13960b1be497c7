/**
 * Finds the ranges that contain a key. It holds the few watched ranges that are neither a single key nor a prefix.
 *
 * The tree is a treap ordered by the start of the ranges. Each node knows the furthest end in its subtree, so a search
 * skips subtrees that end too early. Priorities are hashes of a counter, so the tree is balanced as if they were
 * random, and has the same shape on each run.
 */

import { type Bytes, compareBytes, noBytes } from '../../base/bytes.js';
import { mixHash } from '../../base/hashes/hash.js';
import { compareEnds } from '../../base/keys/range-ends.js';
import type { WatcherGroup } from './watcher.js';

type Selector = Pick<WatcherGroup, 'key' | 'end' | 'glob'>;

class Node {
  left: Node | undefined = undefined;
  right: Node | undefined = undefined;
  /** The furthest end in this subtree. Undefined if one of its ranges has no end. */
  maxEnd: Bytes | undefined;

  constructor(
    readonly group: WatcherGroup,
    readonly priority: number,
  ) {
    this.maxEnd = group.end;
  }
}

export class IntervalTree {
  #root: Node | undefined = undefined;
  #inserted = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  insert(group: WatcherGroup): void {
    this.#root = insert(this.#root, new Node(group, mixHash(++this.#inserted)));
    this.#size++;
  }

  remove(group: WatcherGroup): void {
    this.#root = remove(this.#root, group);
    this.#size--;
  }

  /** The group of exactly this range and pattern, if there is one. */
  find(selector: Selector): WatcherGroup | undefined {
    let node = this.#root;
    while (node !== undefined) {
      const order = compareSelectors(selector, node.group);
      if (order === 0) return node.group;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  all(): WatcherGroup[] {
    const groups: WatcherGroup[] = [];
    const collect = (node: Node | undefined) => {
      if (node === undefined) return;
      groups.push(node.group);
      collect(node.left);
      collect(node.right);
    };
    collect(this.#root);
    return groups;
  }

  /** Writes the groups whose ranges contain `key` to `into[count...)`. Returns the new count. */
  findContaining(key: Bytes, into: WatcherGroup[], count: number): number {
    return findContaining(this.#root, key, into, count);
  }
}

function findContaining(node: Node | undefined, key: Bytes, into: WatcherGroup[], count: number): number {
  if (node === undefined || !isBefore(key, node.maxEnd)) return count;
  count = findContaining(node.left, key, into, count);
  if (compareBytes(node.group.key, key) > 0) return count;
  if (isBefore(key, node.group.end)) into[count++] = node.group;
  return findContaining(node.right, key, into, count);
}

function isBefore(key: Bytes, end: Bytes | undefined): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}

function compareSelectors(a: Selector, b: Selector): number {
  const order = compareBytes(a.key, b.key) || compareEnds(a.end, b.end);
  return order || compareBytes(a.glob?.source ?? noBytes, b.glob?.source ?? noBytes);
}

function updateMaxEnd(node: Node): Node {
  let maxEnd = node.group.end;
  if (node.left !== undefined && compareEnds(node.left.maxEnd, maxEnd) > 0) maxEnd = node.left.maxEnd;
  if (node.right !== undefined && compareEnds(node.right.maxEnd, maxEnd) > 0) maxEnd = node.right.maxEnd;
  node.maxEnd = maxEnd;
  return node;
}

function insert(node: Node | undefined, added: Node): Node {
  if (node === undefined) return added;
  const { group } = added;
  if (compareSelectors(group, node.group) < 0) {
    const left = insert(node.left, added);
    node.left = left;
    if (left.priority <= node.priority) return updateMaxEnd(node);
    node.left = left.right;
    left.right = updateMaxEnd(node);
    return updateMaxEnd(left);
  }
  const right = insert(node.right, added);
  node.right = right;
  if (right.priority <= node.priority) return updateMaxEnd(node);
  node.right = right.left;
  right.left = updateMaxEnd(node);
  return updateMaxEnd(right);
}

function remove(node: Node | undefined, group: WatcherGroup): Node | undefined {
  if (node === undefined) return undefined;
  if (node.group === group) return merge(node.left, node.right);
  if (compareSelectors(group, node.group) < 0) node.left = remove(node.left, group);
  else node.right = remove(node.right, group);
  return updateMaxEnd(node);
}

/** Joins two subtrees. All ranges in `left` must sort before those in `right`. */
function merge(left: Node | undefined, right: Node | undefined): Node | undefined {
  if (left === undefined) return right;
  if (right === undefined) return left;
  if (left.priority > right.priority) {
    left.right = merge(left.right, right);
    return updateMaxEnd(left);
  }
  right.left = merge(left, right.left);
  return updateMaxEnd(right);
}
