/**
 * Decides whether a planted fault was detected.
 *
 * A fault counts as detected only if the checker (`Violation`) or a `check` (`BrokenInvariant`) reports one of the
 * expected violations. Any other exception is a bug in the plant, the simulator or the member, and does not count.
 */
import { BrokenInvariant } from '../../base/check.js';
import { Violation } from '../checkers/checker.js';

/**
 * Returns the first seed whose run reports an `expected` violation, or undefined if every run passes. Throws if a run
 * fails in any other way.
 */
export async function firstDetectingSeed(
  expected: readonly RegExp[],
  seeds: Iterable<number>,
  run: (seed: number) => Promise<void> | void,
): Promise<number | undefined> {
  for (const seed of seeds) {
    try {
      await run(seed);
    } catch (cause) {
      const isViolation = cause instanceof Violation || cause instanceof BrokenInvariant;
      if (isViolation && expected.some((violation) => violation.test(cause.message))) return seed;
      throw new Error(`seed ${seed}: expected ${expected.join(' or ')}, but got ${cause}`, { cause });
    }
  }
  return undefined;
}
