/** The part of a long suite that the release check runs. The runner sets `TEST_PART` to a seed, which it prints. */
import { hash } from 'node:crypto';

/** A part has one of so many cases. */
export const partDivisor = 5;

export const isPart = process.env.TEST_PART !== undefined;

/** Returns the cases that the seed chooses, in their order, or all if there is no seed. */
export function seededPart<Case>(cases: readonly Case[], seed = process.env.TEST_PART): Case[] {
  if (seed === undefined) return [...cases];
  const draws = cases.map((_, at) => hash('sha256', `${seed} ${at}`));
  const chosen = new Set(draws.toSorted().slice(0, Math.ceil(cases.length / partDivisor)));
  return cases.filter((_, at) => chosen.has(draws[at] ?? ''));
}
