/** Modules that run in worker threads. The paths also work from a bundle, which is in a sibling folder. */
export const recodeWorkerUrl = (): URL => new URL('../disk/recode-worker.js', import.meta.url);
