/** Node's timers count no further: not quite 25 days. */
export const timerMsMax = 2 ** 31 - 1;

/** Makes a configured duration fit a timer. Node would replace a longer one with 1 ms. */
export const timerDelayMs = (ms: number): number => Math.min(Math.ceil(ms), timerMsMax);
