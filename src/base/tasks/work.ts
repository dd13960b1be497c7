/**
 * Work that may take longer than one turn: a generator that yields when its budget is spent, and returns its result.
 *
 *     if (budget.left <= 0) yield;      in the work, between two steps of limited size
 *     budget.renew(); work.next();      in the caller that drives the work, once per slice
 *
 * The budget counts steps and never measures time, so the same work always yields at the same places.
 */
export type Work<T> = Generator<undefined, T, unknown>;

/** The cost of each kind of step. The unit is one key read from the index, about a quarter of a microsecond. */
export const cost = {
  key: 1,
  /** Putting or deleting a key. */
  change: 16,
  /** Each byte of a key that is deleted. */
  keyByte: 1 / 256,
  /** Each byte of a value that is put, which the store compresses. */
  valueByte: 1 / 64,
  /** Comparing two keys. */
  comparison: 0.5,
} as const;

/** The cost of reading, and perhaps copying, a stored value of this size. */
export const valueCost = (bytes: number): number => 16 + bytes / 2000;

/** The cost limit of one slice, about 2 ms. */
export const sliceCost = 8000;

export class Budget {
  /** Unlimited until the first `renew`. */
  left = Number.POSITIVE_INFINITY;

  constructor(readonly slice = sliceCost) {}

  /** Starts the next slice. */
  renew(): void {
    this.left = this.slice;
  }
}

/** Runs the work to its end without a pause. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Gives work a budget of its own, and renews it for each slice. */
export function* withBudget<T>(slice: number, createWork: (budget: Budget) => Work<T>): Work<T> {
  const budget = new Budget(slice);
  budget.renew();
  const work: Iterator<undefined, T> = createWork(budget);
  try {
    for (;;) {
      const step = work.next();
      if (step.done === true) return step.value;
      yield;
      budget.renew();
    }
  } finally {
    work.return?.();
  }
}

/** Runs `work`, but returns undefined if `shouldAbandon` is true after a yield. Skips the work's `finally` blocks. */
export function* abandonIf<T>(shouldAbandon: () => boolean, work: Work<T>): Work<T | undefined> {
  do {
    const step = work.next();
    if (step.done === true) return step.value;
    yield;
  } while (!shouldAbandon());
  return undefined;
}

/** Runs work, and restarts it if `isStale` is true after a pause. */
export function* restartIfStale<T>(createWork: () => Work<T>, isStale: () => boolean): Work<T> {
  for (;;) {
    const work: Iterator<undefined, T> = createWork();
    try {
      do {
        const step = work.next();
        if (step.done === true) return step.value;
        yield;
      } while (!isStale());
    } finally {
      work.return?.();
    }
  }
}
