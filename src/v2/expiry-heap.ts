/**
 * The nodes that expire, in a heap with the next one on top.
 *
 * Members must expire nodes in the same order, because each expiry increments the store's index. So nodes that expire
 * at the same time are ordered by their paths.
 */
import { check } from '../base/check.js';
import type { Node } from './node.js';

export class ExpiryHeap {
  readonly #heap: Node[] = [];

  /** The node that expires next. */
  get next(): Node | undefined {
    return this.#heap[0];
  }

  add(node: Node): void {
    check(node.heapIndex < 0, 'a node is in the heap once');
    this.#place(node, this.#heap.length);
    this.#siftUp(node);
  }

  /** Does nothing if the node does not expire. */
  remove(node: Node): void {
    const at = node.heapIndex;
    if (at < 0) return;
    const last = this.#heap.pop() as Node;
    node.heapIndex = -1;
    if (last === node) return;
    this.#place(last, at);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  clear(): void {
    this.#heap.length = 0;
  }

  #place(node: Node, at: number): void {
    this.#heap[at] = node;
    node.heapIndex = at;
  }

  #siftUp(node: Node): void {
    while (node.heapIndex > 0) {
      const parent = this.#heap[(node.heapIndex - 1) >> 1] as Node;
      if (!isBefore(node, parent)) return;
      this.#swap(node, parent);
    }
  }

  #siftDown(node: Node): void {
    for (;;) {
      const left = this.#heap[2 * node.heapIndex + 1];
      const right = this.#heap[2 * node.heapIndex + 2];
      const first = right !== undefined && left !== undefined && isBefore(right, left) ? right : left;
      if (first === undefined || !isBefore(first, node)) return;
      this.#swap(first, node);
    }
  }

  #swap(a: Node, b: Node): void {
    const at = a.heapIndex;
    this.#place(a, b.heapIndex);
    this.#place(b, at);
  }
}

const isBefore = (a: Node, b: Node): boolean =>
  a.expiresMs < b.expiresMs || (a.expiresMs === b.expiresMs && a.path < b.path);
