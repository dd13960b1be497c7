import type { ClockReading } from '../../member/time/clock-reading.js';

export const readClocks = (): ClockReading => ({ wallMs: Date.now(), monotonicMs: performance.now() });
