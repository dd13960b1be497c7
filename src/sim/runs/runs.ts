/** Test helpers for seeded runs: seed ranges, failure reports and minimum coverage. */
import { assert } from '../checkers/checker.js';

export function seedsFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** Runs each seed. Prefixes a failure's message with `command` and the seed, so that it can be reproduced. */
export async function forRuns(
  command: string,
  seeds: Iterable<number>,
  run: (seed: number) => Promise<void> | void,
): Promise<void> {
  for (const seed of seeds) {
    try {
      await run(seed);
    } catch (cause) {
      const text = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`${command} --seed ${seed}: ${text}`, { cause });
    }
  }
}

/** Checks that each total has reached its minimum, because a simulation in which nothing happens proves nothing. */
export function checkTotals<Name extends string>(
  totals: Readonly<Record<NoInfer<Name>, number>>,
  minimums: Record<Name, number>,
): void {
  for (const name in minimums) {
    const minimum = minimums[name];
    assert(totals[name] >= minimum, () => `${name}: ${totals[name]}, wanted at least ${minimum}`);
  }
}
