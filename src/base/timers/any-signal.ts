/**
 * Keeps each combined signal's sources alive. `AbortSignal.any` and the timer of `AbortSignal.timeout` hold only weak
 * references, so Node 20 can garbage-collect a timeout signal, which then never fires.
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
