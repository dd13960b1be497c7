/**
 * The order of a role's permissions. They are sorted by key.
 *
 * The order of permissions with the same key matters, because a new grant updates only the first of them. All members
 * must agree on it, and Go members leave it to Go's `sort.Sort`. That is a stable insertion, except for roles that have
 * 13 to 49 permissions after the new one was appended. Those are sorted with the steps of Go's quicksort.
 *
 * Source: `pdqsort` in Go's package `sort`. The steps that so few elements never need are left out.
 */
import { compareBytes } from '../base/bytes.js';
import type { Permission } from '../gen/authpb/auth_pb.js';

/** Fewer elements are sorted by insertion. */
const quicksortLengthMin = 13;
/** From this length on, Go's partial insertion sort just shifts the one unsorted element into place. */
const partialInsertionLengthMin = 50;

const isLess = (a: Permission, b: Permission) => compareBytes(a.key, b.key) < 0;

export function withPermission(sorted: readonly Permission[], added: Permission): Permission[] {
  const list = [...sorted, added];
  if (list.length < partialInsertionLengthMin) sort(list, 0, list.length);
  else insert(list, 0, sorted.length);
  return list;
}

function sort(list: Permission[], from: number, to: number): void {
  let [start, end] = [from, to];
  let [wasBalanced, wasPartitioned] = [true, true];
  while (end - start >= quicksortLengthMin) {
    const length = end - start;
    if (!wasBalanced) breakPatterns(list, start, length);
    const { pivot, isAscending } = choosePivot(list, start, Math.floor(length / 4));
    if (wasBalanced && wasPartitioned && isAscending && isSorted(list, start, end)) return;
    const value = at(list, pivot);
    swap(list, start, pivot);
    if (start > 0 && !isLess(at(list, start - 1), value)) {
      // The pivot is the minimum of this range, so elements equal to it need no further sorting.
      start = partition(list, start + 1, end, (each) => !isLess(value, each)).boundary;
      continue;
    }
    const { boundary, swaps } = partition(list, start + 1, end, (each) => isLess(each, value));
    const middle = boundary - 1;
    swap(list, start, middle);
    wasPartitioned = swaps === 0;
    wasBalanced = Math.min(middle - start, end - middle) >= Math.floor(length / 8);
    if (middle - start < end - middle) {
      sort(list, start, middle);
      start = middle + 1;
    } else {
      sort(list, middle + 1, end);
      end = middle;
    }
  }
  for (let i = start + 1; i < end; i++) insert(list, start, i);
}

/** Moves the element at `i` before all greater ones. */
function insert(list: Permission[], start: number, i: number): void {
  for (let j = i; j > start && isLess(at(list, j), at(list, j - 1)); j--) swap(list, j, j - 1);
}

/** Moves the elements that satisfy `isLeft` to the front. `boundary` is the index of the first other element. */
function partition(
  list: Permission[],
  start: number,
  end: number,
  isLeft: (each: Permission) => boolean,
): { readonly boundary: number; readonly swaps: number } {
  let [i, j] = [start, end - 1];
  for (let swaps = 0; ; swaps++) {
    while (i <= j && isLeft(at(list, i))) i++;
    while (i <= j && !isLeft(at(list, j))) j--;
    if (i > j) return { boundary: i, swaps };
    swap(list, i++, j--);
  }
}

/** The median of three elements at the quarters of the list, and whether those are in order. */
function choosePivot(
  list: readonly Permission[],
  start: number,
  quarter: number,
): { readonly pivot: number; readonly isAscending: boolean } {
  let [a, b, c] = [start + quarter, start + 2 * quarter, start + 3 * quarter];
  const isDescending = (x: number, y: number) => isLess(at(list, y), at(list, x));
  const isAscending = !isDescending(a, b) && !isDescending(b, c);
  if (isDescending(a, b)) [a, b] = [b, a];
  if (isDescending(b, c)) [b, c] = [c, b];
  if (isDescending(a, b)) [a, b] = [b, a];
  return { pivot: b, isAscending };
}

/** Swaps the three middle elements with pseudorandom others. The generator is seeded with `length`, as in Go. */
function breakPatterns(list: Permission[], start: number, length: number): void {
  const mask = BigInt(2 ** (32 - Math.clz32(length)) - 1);
  const middle = start + 2 * Math.floor(length / 4);
  let random = BigInt(length);
  for (let i = middle - 1; i <= middle + 1; i++) {
    random ^= BigInt.asUintN(64, random << 13n);
    random ^= random >> 7n;
    random ^= BigInt.asUintN(64, random << 17n);
    const other = Number(random & mask);
    swap(list, i, start + (other < length ? other : other - length));
  }
}

function isSorted(list: readonly Permission[], start: number, end: number): boolean {
  for (let i = start + 1; i < end; i++) if (isLess(at(list, i), at(list, i - 1))) return false;
  return true;
}

const at = (list: readonly Permission[], i: number) => list[i] as Permission;

function swap(list: Permission[], i: number, j: number): void {
  [list[i], list[j]] = [at(list, j), at(list, i)];
}
