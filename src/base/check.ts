/**
 * Thrown when one of our own rules is broken. That is a bug, so the process stops before it can do harm.
 *
 * Mistakes that a caller can make never use `check`. They are returned as errors.
 */
export class BrokenInvariant extends Error {
  override readonly name = 'BrokenInvariant';
}

/** Throws `BrokenInvariant` with `rule` unless `condition` is true. The rule says what must be true. */
export function check(condition: boolean, rule: string): asserts condition {
  if (!condition) throw new BrokenInvariant(rule);
}

/** Whether an error can only come from a bug of our own. Errors from the system have a code. */
export function isBug(cause: unknown): cause is Error {
  if (cause instanceof BrokenInvariant) return true;
  return (cause instanceof TypeError || cause instanceof RangeError) && !('code' in cause);
}
