/**
 * Compiles a pattern to an NFA. A step may have two successors, so a search can be in several steps at once.
 *
 *     ab*c     a ──► either ──► c ──► found
 *                    ▲    └──► b
 *                    └─────────┘
 */
import type { ByteSet, Node } from './syntax.js';

export type Step =
  | { readonly kind: 'bytes'; readonly set: ByteSet; readonly next: number }
  | { readonly kind: 'either'; next: number; readonly other: number }
  | { readonly kind: 'start' | 'end'; readonly next: number }
  | { readonly kind: 'found' };

export interface Program {
  readonly steps: readonly Step[];
  readonly first: number;
}

/** The program size is limited, because each byte of a key may visit every step. */
const stepsMax = 1000;

/** The index of the accepting step. */
export const matchStep = 0;

/** Compiles a syntax tree. Returns undefined if the pattern is too long. */
export function programOf(node: Node): Program | undefined {
  if (countSteps(node) > stepsMax) return undefined;
  const steps: Step[] = [{ kind: 'found' }];
  return { first: add(steps, node, matchStep), steps };
}

function countSteps(node: Node): number {
  switch (node.kind) {
    case 'row':
    case 'either':
      return node.parts.reduce((sum, part) => sum + countSteps(part) + 1, 0);
    case 'repeat':
      return (countSteps(node.part) + 1) * Math.max(1, Number.isFinite(node.max) ? node.max : node.min + 1);
    default:
      return 1;
  }
}

/** Adds the steps for `node`, followed by step `next`. Returns the index of the first. */
function add(steps: Step[], node: Node, next: number): number {
  switch (node.kind) {
    case 'bytes':
      return steps.push({ kind: 'bytes', set: node.set, next }) - 1;
    case 'start':
    case 'end':
      return steps.push({ kind: node.kind, next }) - 1;
    case 'row':
      return node.parts.reduceRight((after, part) => add(steps, part, after), next);
    case 'either':
      return node.parts
        .map((part) => add(steps, part, next))
        .reduce((other, first) => steps.push({ kind: 'either', next: first, other }) - 1);
    case 'repeat':
      return addRepeated(steps, node, next);
  }
}

function addRepeated(steps: Step[], { part, min, max }: Extract<Node, { kind: 'repeat' }>, next: number): number {
  let first = next;
  if (max === Number.POSITIVE_INFINITY) {
    const loop = { kind: 'either' as const, next: 0, other: next };
    first = steps.push(loop) - 1;
    loop.next = add(steps, part, first);
  } else {
    for (let more = min; more < max; more++)
      first = steps.push({ kind: 'either', next: add(steps, part, first), other: next }) - 1;
  }
  for (let i = 0; i < min; i++) first = add(steps, part, first);
  return first;
}
