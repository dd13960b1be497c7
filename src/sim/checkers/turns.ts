/**
 * Checks that a turn is bounded in the time that it can spend waiting for the disk. It counts the blocking calls that the
 * storage of a serving member makes at one instant.
 */
import type { SimCall } from '../machine/disk.js';
import { rule } from './checker.js';

/** Replacing the store by a snapshot takes three syncs, and creating its catalog two more. */
const limits = { syncs: 6, changes: 256, readBytes: 2 << 20 };

export class TurnMeter {
  /** Opening and repairing the files may take any time. */
  isServing: () => boolean = () => false;
  #atMs = 0;
  #used = { syncs: 0, changes: 0, readBytes: 0 };

  blocked({ kind, path, bytes = 0 }: SimCall, nowMs: number): void {
    if (!this.isServing()) return;
    if (nowMs !== this.#atMs) this.#used = { syncs: 0, changes: 0, readBytes: 0 };
    this.#atMs = nowMs;
    const name = kind === 'read' ? 'readBytes' : kind.startsWith('sync') ? 'syncs' : 'changes';
    if (kind !== 'open' && kind !== 'list') this.#used[name] += kind === 'read' ? bytes : 1;
    rule(this.#used[name] <= limits[name], () => `a turn blocks on ${this.#used[name]} ${name}, the last for ${path}`);
  }
}
