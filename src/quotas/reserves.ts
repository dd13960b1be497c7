/**
 * Decides which reserves an update may use while its tenant is above a rate.
 *
 * A flood must stay bounded, and yet must not hold back a leader's claim. A member cannot know which is which, but a flood
 * has one shape and lies in few folders. So a tenant has a reserve for each kind of update and each depth of folder, and an
 * update of a quiet key may use the reserve for keys, and those of its folders that are quiet too:
 *
 *     /planes/a/configmaps/shop/x        in a flood of ConfigMaps, only the reserve for keys
 *     /planes/a/leases/kube-system/y     also those for the third and the fourth folder, which the flood cannot spend
 */
import type { Bytes } from '../base/bytes.js';
import { smallBytes } from './tenant.js';

export const updateKinds = { smallPut: 0, smallCompareAndSwap: 1, compareAndSwap: 2 } as const;

export interface Update {
  readonly kind: (typeof updateKinds)[keyof typeof updateKinds];
  readonly key: Bytes;
  readonly bytes: number;
}

const depthMax = 5;
const nameBytesMax = 256;
const namesMax = 8192;
/** With this half-life, a load is about the bytes of the last second. */
const halfLifeMs = 500;
const quietBytesMax = 32 << 10;

export class Reserves {
  /** What the updates that found their rate spent have lately asked for, by their kind and their folder or key. */
  readonly #loads = new Map<string, number>();
  #halvedMs = 0;

  /** Records an update, and returns the numbers of its reserves, the deepest first. They begin at 1. */
  of({ kind, key, bytes }: Update): number[] {
    const name = String.fromCharCode(kind, ...key.subarray(0, nameBytesMax));
    // Standbys try the same compare-and-swap as their leader, but a key of plain puts has one writer.
    if (!this.#wasQuiet(name, kind === updateKinds.smallPut ? quietBytesMax / 4 : bytes)) return [];
    const first = 1 + kind * (depthMax + 1);
    const reserves: number[] = [];
    for (let at = 2, depth = 0; at < name.length - 1 && depth < depthMax; at++) {
      if (name[at] !== '/' && name[at] !== ':') continue;
      if (this.#wasQuiet(name.slice(0, at + 1), bytes)) reserves.unshift(first + depth);
      depth++;
    }
    return [first + depthMax, ...reserves];
  }

  #wasQuiet(name: string, bytes: number): boolean {
    const load = this.#loads.get(name) ?? 0;
    if (load > 0 || this.#loads.size < namesMax) this.#loads.set(name, load + Math.max(bytes, smallBytes));
    return load < quietBytesMax;
  }

  tick(nowMs: number): void {
    if (nowMs - this.#halvedMs < halfLifeMs) return;
    this.#halvedMs = nowMs;
    for (const [name, load] of this.#loads)
      if (load <= smallBytes) this.#loads.delete(name);
      else this.#loads.set(name, load / 2);
  }
}
