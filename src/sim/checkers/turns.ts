/**
 * Checks that a turn is bounded. It counts what the main thread of a serving member does at one instant: its blocking
 * calls to the disk, and the bytes that it reads, unpacks and compresses.
 */
import { sliceCost, valueCost } from '../../base/tasks/work.js';
import { blockBytesMax } from '../../disk/values/block-format.js';
import { fewRows } from '../../disk/values/block-writer.js';
import { sliceBytes } from '../../disk/values/collect.js';
import { valueBytesMax } from '../clients/random-client.js';
import type { DiskCall } from '../machine/disk.js';
import { assert } from './checker.js';
import type { CodecWork } from './codec-work.js';

export type TurnWork = Record<'syncs' | 'changes' | 'readBytes' | CodecWork, number>;

const noTurnWork = (): TurnWork => ({ syncs: 0, changes: 0, readBytes: 0, unpackedBytes: 0, compressedBytes: 0 });

/** The number of slices that read from disk in one turn. The scheduler may run more, but most then read nothing. */
const slicesPerTurn = 7;
/** The most values that one slice can read. A range in key order is cheapest, at half the cost per value. */
const valuesPerSlice = sliceCost / (valueCost(0) / 2);

/** Returns the limits per turn, scaled down because a simulation has too little data to reach production's. */
export function turnLimits(scaled: (bytes: number) => number): TurnWork {
  // A block for each value, and the large value that exhausts the budget of the slice.
  const readBytes = slicesPerTurn * (valuesPerSlice * scaled(blockBytesMax) + valueBytesMax);
  return {
    // Replacing the store by a snapshot takes three syncs, and creating its catalog two more.
    syncs: 6,
    changes: 256,
    readBytes,
    unpackedBytes: readBytes,
    // A slice of a copy, and the blocks or the sample with which it exceeds its budget.
    compressedBytes: scaled(sliceBytes.max) + 4 * scaled(fewRows.bytesMax),
  };
}

export class TurnMeter {
  /** The limits apply only while this returns true, because opening and repairing the files may take any time. */
  isServing: () => boolean = () => false;
  #atMs = 0;
  #used = noTurnWork();

  constructor(readonly limits: Readonly<TurnWork>) {}

  onBlockingCall({ kind, path, bytes = 0 }: DiskCall, nowMs: number): void {
    if (kind === 'read') this.add('readBytes', bytes, nowMs, path);
    else if (kind !== 'open' && kind !== 'list')
      this.add(kind.startsWith('sync') ? 'syncs' : 'changes', 1, nowMs, path);
  }

  add(name: keyof TurnWork, amount: number, nowMs: number, what = 'the codec'): void {
    if (!this.isServing()) return;
    if (nowMs !== this.#atMs) this.#used = noTurnWork();
    this.#atMs = nowMs;
    this.#used[name] += amount;
    const used = this.#used[name];
    assert(used <= this.limits[name], () => `a turn blocks on ${used} ${name}, the last for ${what}`);
  }

  /** Called when a copy resumes after yielding. Without peers, several turns pass at one simulated instant. */
  onResume(): void {
    this.#used.compressedBytes = this.#used.unpackedBytes = 0;
  }
}
