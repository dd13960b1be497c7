/**
 * Checks permission for inverted ranges, which end before they start, such as [c, a). They contain no key, so reading
 * or deleting them has no effect. Yet etcd permits some and rejects others, and a transaction that contains a rejected
 * one is not applied at all. All members must agree on that, and some may be Go members.
 *
 * etcd queries an interval tree that was made for ordinary ranges, so the result depends on the tree's shape. It is a
 * red-black tree (Cormen et al, "Introduction to Algorithms", chapters 13 and 14.3), filled in the order of roles and
 * permissions. Source: `pkg/adt/interval_tree.go` in etcd.
 */

import { compareBytes } from '../base/bytes.js';
import { compareEnds } from '../base/keys/range-ends.js';
import type { KeyRange } from './key-range.js';

const left = 0;
const right = 1;
type Side = typeof left | typeof right;

class Node {
  readonly children: [Node | undefined, Node | undefined] = [undefined, undefined];
  isRed = true;
  /** The greatest end of all ranges in this subtree. */
  maxEnd: KeyRange['end'];

  constructor(
    readonly range: KeyRange,
    public parent: Node | undefined,
  ) {}

  sideOf(child: Node): Side {
    return this.children[left] === child ? left : right;
  }
}

export class InvertedRangeChecker {
  #root: Node | undefined;

  constructor(granted: readonly KeyRange[]) {
    for (const range of granted) this.#insert(range);
    if (this.#root !== undefined) setMaxEnd(this.#root);
  }

  /** Whether etcd would permit `query`, which must be empty or inverted. */
  permits(query: KeyRange): boolean {
    let first: KeyRange | undefined;
    let end: KeyRange['end'];
    const isContiguous = visit(this.#root, query, (range) => {
      if (first !== undefined && compareEnds(end, range.start) < 0) return false;
      if (first === undefined || compareEnds(range.end, end) > 0) end = range.end;
      first ??= range;
      return true;
    });
    if (!isContiguous || first === undefined) return false;
    return compareEnds(end, query.end) >= 0 && compareBytes(first.start, query.start) <= 0;
  }

  #insert(range: KeyRange): void {
    let parent: Node | undefined;
    let side: Side = left;
    for (let next = this.#root; next !== undefined; next = parent.children[side]) {
      parent = next;
      const order = compareBytes(range.start, next.range.start) || compareEnds(range.end, next.range.end);
      side = order < 0 ? left : right;
    }
    const node = new Node(range, parent);
    if (parent === undefined) this.#root = node;
    else parent.children[side] = node;
    this.#balance(node);
  }

  #balance(added: Node): void {
    let node = added;
    for (let { parent } = node; parent?.isRed; { parent } = node) {
      const grandparent = parent.parent;
      // The root is black, so a red node has a parent.
      if (grandparent === undefined) break;
      const side = grandparent.sideOf(parent);
      const other = side === left ? right : left;
      const uncle = grandparent.children[other];
      if (uncle?.isRed) {
        uncle.isRed = parent.isRed = false;
        grandparent.isRed = true;
        node = grandparent;
        continue;
      }
      if (parent.children[other] === node) {
        this.#rotate(parent, side);
        [node, parent] = [parent, node];
      }
      parent.isRed = false;
      grandparent.isRed = true;
      this.#rotate(grandparent, other);
    }
    if (this.#root !== undefined) this.#root.isRed = false;
  }

  /** Moves a node down to one side. Its child on the other side takes its place. */
  #rotate(node: Node, side: Side): void {
    const other = side === left ? right : left;
    const child = node.children[other];
    if (child === undefined) return;
    const { parent } = node;
    const between = child.children[side];
    node.children[other] = between;
    if (between !== undefined) between.parent = node;
    if (parent === undefined) this.#root = child;
    else parent.children[parent.sideOf(node)] = child;
    child.parent = parent;
    child.children[side] = node;
    node.parent = child;
  }
}

function setMaxEnd(node: Node): KeyRange['end'] {
  node.maxEnd = node.range.end;
  for (const child of node.children) {
    if (child === undefined) continue;
    const maxEnd = setMaxEnd(child);
    if (compareEnds(maxEnd, node.maxEnd) > 0) node.maxEnd = maxEnd;
  }
  return node.maxEnd;
}

/** Calls `take` for each range that overlaps `query`, in order. Returns false as soon as `take` does. */
function visit(node: Node | undefined, query: KeyRange, take: (range: KeyRange) => boolean): boolean {
  if (node === undefined) return true;
  const { range, children, maxEnd } = node;
  const order = compareRanges(query, range);
  if (order < 0) return visit(children[left], query, take);
  if (order > 0 && compareRanges({ start: range.start, end: maxEnd }, query) !== 0) return true;
  return visit(children[left], query, take) && (order > 0 || take(range)) && visit(children[right], query, take);
}

/** Negative if `a` is before `b`, positive if it is after `b`, and 0 if they seem to overlap. */
function compareRanges(a: KeyRange, b: KeyRange): number {
  if (compareBytes(a.start, b.start) < 0 && compareEnds(a.end, b.start) <= 0) return -1;
  return compareEnds(a.start, b.end) >= 0 ? 1 : 0;
}
