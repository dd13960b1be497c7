import { setTimeout as sleep } from 'node:timers/promises';

const intervalMs = 100;

/** Reads until `isDone` or until the time is up, and returns the last result. The time starts anew when `progressOf` rises. */
export async function poll<Result>(
  read: () => Promise<Result>,
  isDone: (result: Result) => boolean,
  timeoutMs: number,
  progressOf: (result: Result) => number = () => 0,
): Promise<Result> {
  let [untilMs, best] = [0, Number.NEGATIVE_INFINITY];
  for (;;) {
    const result = await read();
    if (progressOf(result) > best) [untilMs, best] = [performance.now() + timeoutMs, progressOf(result)];
    if (isDone(result) || performance.now() >= untilMs) return result;
    await sleep(intervalMs);
  }
}
