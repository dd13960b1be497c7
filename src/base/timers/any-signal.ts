/**
 * `AbortSignal.any` refers to its sources weakly, and so does the timer of `AbortSignal.timeout`. On Node 20 a garbage
 * collection therefore can collect such a timeout, which then never fires. This map keeps the sources of each signal
 * alive.
 */
const sourcesOf = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/** A signal that aborts as soon as one of these does, with its reason. Use it in place of `AbortSignal.any`. */
export function anySignal(first: AbortSignal, second: AbortSignal | undefined): AbortSignal {
  if (second === undefined) return first;
  const sources = [first, second];
  const signal = AbortSignal.any(sources);
  sourcesOf.set(signal, sources);
  return signal;
}
