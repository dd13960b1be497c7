/** A server's resident memory before an attack, at its maximum, and after a rest. */
import { setTimeout as sleep } from 'node:timers/promises';
import { residentMiB } from '../../../harness/resource-usage.js';

const marginMiB = 32;
/** A busy machine collects garbage late. */
const restMsMax = 300_000;
const pollMs = 100;

export class Memory {
  #pid;

  constructor(pid) {
    this.#pid = pid;
    this.baseMiB = residentMiB(String(pid));
    this.mostMiB = this.baseMiB;
    this.afterMiB = this.baseMiB;
  }

  get takenMiB() {
    return this.mostMiB - this.baseMiB;
  }

  look() {
    this.mostMiB = Math.max(this.mostMiB, residentMiB(String(this.#pid)));
  }

  /** Waits until the memory is back at its base. Returns false if it takes too long. */
  async returns() {
    for (const sinceMs = Date.now(); ; await sleep(pollMs)) {
      this.afterMiB = residentMiB(String(this.#pid));
      if (this.afterMiB - this.baseMiB <= marginMiB) return true;
      if (Date.now() - sinceMs >= restMsMax) return false;
    }
  }

  toString() {
    return `memory ${[this.baseMiB, this.mostMiB, this.afterMiB].map(Math.round).join(' -> ')} MiB`;
  }
}
