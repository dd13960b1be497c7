import type { ClockReading } from './source.js';

export const readClocks = (): ClockReading => ({ wallMs: Date.now(), monotonicMs: performance.now() });
