/** Modules that run in threads. The paths also hold for a bundle, which lies in a folder next to this one. */
export const catalogWorkerUrl = (): URL => new URL('../disk/catalog-worker.js', import.meta.url);
