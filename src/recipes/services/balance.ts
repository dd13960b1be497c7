/** Load-balancing policies for the instances of a service. */
import type { Instance } from './instance.js';

/**
 * A load-balancing policy: a function that receives a list of instances, which may be empty. It returns one of them, or
 * undefined if none should be used.
 */
export type Balance<Metadata = unknown> = <One extends Instance<Metadata>>(
  instances: readonly One[],
) => One | undefined;

/** Returns a load-balancing policy that picks each instance in turn. */
export function roundRobin(): Balance {
  let next = 0;
  return (instances) => {
    if (next >= instances.length) next = 0;
    return instances[next++];
  };
}

/** Returns a load-balancing policy that picks an instance at random. */
export function random(): Balance {
  return (instances) => instances[Math.floor(Math.random() * instances.length)];
}

/**
 * Returns a load-balancing policy that picks the instance with the fewest calls in flight from this process. Only calls
 * made through `use` are counted.
 */
export function leastCalls(): Balance {
  const breakTie = roundRobin();
  return (instances) => {
    const fewest = instances.reduce((least, { calls }) => Math.min(least, calls), Number.POSITIVE_INFINITY);
    return breakTie(instances.filter(({ calls }) => calls === fewest));
  };
}

const weightInMetadata = (instance: Instance) => {
  const { weight } = (instance.metadata ?? {}) as { weight?: unknown };
  return typeof weight === 'number' ? weight : 1;
};

/**
 * Returns a load-balancing policy that distributes calls in proportion to the weights of the instances. An instance of
 * weight 3 gets three times as many calls as one of weight 1, and weight 0 gets none. By default, the weight comes from
 * the instance's metadata: `{ weight: 3 }`.
 */
export function weighted<Metadata = unknown>(
  weightOf: (instance: Instance<Metadata>) => number = weightInMetadata,
): Balance<Metadata> {
  /**
   * Credits for smooth weighted round-robin. Each pick adds every instance's weight, and subtracts the total from the
   * chosen one.
   */
  const credits = new WeakMap<Instance<Metadata>, number>();
  return <One extends Instance<Metadata>>(instances: readonly One[]) => {
    let total = 0;
    let best: One | undefined;
    let bestCredit = 0;
    for (const instance of instances) {
      const weight = Math.max(0, weightOf(instance));
      const credit = (credits.get(instance) ?? 0) + weight;
      credits.set(instance, credit);
      total += weight;
      if (weight === 0 || (best !== undefined && credit <= bestCredit)) continue;
      best = instance;
      bestCredit = credit;
    }
    if (best !== undefined) credits.set(best, bestCredit - total);
    return best;
  };
}
