import type { Now } from './source.js';

export const readClocks = (): Now => ({ wallMs: Date.now(), monotonicMs: performance.now() });
