/** The URLs of worker thread modules. They also resolve from a bundle, which is in a sibling folder. */
export const recodeWorkerUrl = (): URL => new URL('../disk/recode-worker.js', import.meta.url);
