/** The pause between two polls. */

const sleepers = new Set<() => void>();

/** Resolves after `ms`, or as soon as `endPauses` is called. */
export function pauseFor(ms: number): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      sleepers.delete(wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    sleepers.add(wake);
  });
}

/** Makes all polls run now, because their data is old. */
export function endPauses(): void {
  for (const wake of sleepers) wake();
}

globalThis.document?.addEventListener('visibilitychange', endPauses);
