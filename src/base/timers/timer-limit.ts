/** The longest delay of a Node timer: just under 25 days. */
export const timerMsMax = 2 ** 31 - 1;

/** Clamps a configured duration to what a timer accepts. Node would replace a longer one with 1 ms. */
export const timerDelayMs = (ms: number): number => Math.min(Math.ceil(ms), timerMsMax);
