import { setTimeout as sleep } from 'node:timers/promises';

const intervalMs = 100;

/** Reads until `isDone` or until the time is up, and returns the last result. */
export async function poll<Result>(
  read: () => Promise<Result>,
  isDone: (result: Result) => boolean,
  timeoutMs: number,
): Promise<Result> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await read();
    if (isDone(result) || performance.now() >= untilMs) return result;
    await sleep(intervalMs);
  }
}
