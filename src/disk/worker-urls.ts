/** Modules that run in threads. The paths also hold for a bundle, which lies in a folder next to this one. */
export const recodeWorkerUrl = (): URL => new URL('../disk/recode-worker.js', import.meta.url);
