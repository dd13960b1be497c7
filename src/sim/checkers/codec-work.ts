/**
 * Charges the work of the codec to the simulated process that does it. The codec has no counters, so its methods are
 * wrapped here, which costs production nothing.
 */
import { Appender } from '../../disk/values/appender.js';
import { Zstd } from '../../disk/zstd.js';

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

// The budget of applying bounds this work. A simulation has too little data to spend that.
const { finishBlock } = Appender.prototype;
Appender.prototype.finishBlock = function () {
  withMeter(unmetered, () => finishBlock.call(this));
};

const { compress, unpack } = Zstd.prototype;
Zstd.prototype.compress = function (input, start, end, output) {
  charge('compressedBytes', end - start);
  return compress.call(this, input, start, end, output);
};
Zstd.prototype.unpack = function (input, start, end, output, from, to) {
  charge('unpackedBytes', to - from);
  return unpack.call(this, input, start, end, output, from, to);
};
