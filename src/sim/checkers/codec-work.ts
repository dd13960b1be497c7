/**
 * Charges the work of the codec to the simulated process that does it. The codec has no counters, so its methods are
 * wrapped here, which costs production nothing.
 */
import type { Work } from '../../base/tasks/work.js';
import { Compressor, Decompressor } from '../../disk/migrations/lz.js';

export type CodecWork = 'compressedBytes' | 'unpackedBytes';
export type CodecMeter = (work: CodecWork, bytes: number) => void;

export const unmetered: CodecMeter = () => {};

/** `syncMeter` belongs to the process on the call stack, `asyncMeter` to the process whose promises are settling. */
let syncMeter: CodecMeter | undefined;
let asyncMeter = unmetered;

/** Charges the synchronous work of `fn` to `meter`. */
export function withMeter<T>(meter: CodecMeter, fn: () => T): T {
  const before = syncMeter;
  syncMeter = meter;
  try {
    return fn();
  } finally {
    syncMeter = before;
  }
}

/** Charges to `meter` the work of the promise callbacks that run after the current event. */
export function chargePromises(meter: CodecMeter): void {
  asyncMeter = meter;
}

const charge: CodecMeter = (work, bytes) => (syncMeter ?? asyncMeter)(work, bytes);

function* metered<T>(slices: Work<T>, work: CodecWork, sliceBytes: number): Work<T> {
  for (; ; yield) {
    charge(work, sliceBytes);
    const step = slices.next();
    if (step.done === true) return step.value;
  }
}

const { compress, compressInSlices } = Compressor.prototype;
Compressor.prototype.compress = function (input) {
  charge('compressedBytes', input.length);
  return compress.call(this, input);
};
Compressor.prototype.compressInSlices = function (input, sliceBytes) {
  return metered(compressInSlices.call(this, input, sliceBytes), 'compressedBytes', Math.min(sliceBytes, input.length));
};

const { fill, fillInSlices } = Decompressor.prototype;
Decompressor.prototype.fill = function (output, start, end, dictionary) {
  charge('unpackedBytes', end - start);
  return fill.call(this, output, start, end, dictionary);
};
Decompressor.prototype.fillInSlices = function (target, sliceBytes) {
  const bytes = Math.min(sliceBytes, target.end - target.start);
  return metered(fillInSlices.call(this, target, sliceBytes), 'unpackedBytes', bytes);
};
