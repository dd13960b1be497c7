// @ts-check
/**
 * Drops and throttles the packets between one member and its peers, in the kernel. Clients are not affected.
 *
 * All members share the loopback device of the cell's own network namespace. The member runs with a group id of its own,
 * by which nftables recognizes the connections that it opens.
 */
import { match } from 'node:assert/strict';
import { outputOf } from '../../harness/processes.js';

/** @import { Member } from '../../harness/member.js' */

/** @param {string} script */
const nft = (script) => outputOf(['nft', script]);
/** @param {string} line */
const tc = (line) => outputOf(['tc', ...line.split(' ')]);

/** @type {Promise<unknown> | undefined} */
let rootQueue;

export class Firewall {
  #id;
  #table;
  #marks;

  /** @param {Member} member It has not started yet. */
  static async around(member) {
    const firewall = new Firewall(member.peerPort);
    const { inbound, outbound } = firewall.#marks;
    member.wrap = (command) => ['setpriv', `--regid=${firewall.#id}`, '--clear-groups', ...command];
    // A packet is dropped as it arrives, because the sender would learn of a drop on its way out.
    await nft(`table ${firewall.#table} {
      chain marking {
        type filter hook output priority 0
        tcp flags & (syn | ack) == syn tcp dport ${member.peerPort} ct mark set ${inbound}
        tcp flags & (syn | ack) == syn meta skgid ${firewall.#id} ct mark set ${outbound}
      }
      chain leaving { type filter hook postrouting priority 0; }
      chain arriving { type filter hook input priority 0; }
    }`);
    return firewall;
  }

  /** @param {number} id */
  constructor(id) {
    this.#id = id;
    this.#table = `ip member${id}`;
    this.#marks = { inbound: 2 * id, outbound: 2 * id + 1, all: `{ ${2 * id}, ${2 * id + 1} }` };
  }

  /**
   * Returns the function that ends the fault.
   *
   * @param {'inbound' | 'outbound' | 'all'} connections Inbound ones are those that the peers have opened.
   */
  async drop(connections, percent = 100) {
    const some = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
    await nft(`add rule ${this.#table} arriving ct mark ${this.#marks[connections]} ${some} counter drop`);
    return async () => {
      match(await nft(`list chain ${this.#table} arriving`), /packets [1-9]/, 'no packet was dropped');
      await nft(`flush chain ${this.#table} arriving`);
    };
  }

  /** @param {number} megabits Per second, for both directions together. */
  async throttle(megabits) {
    rootQueue ??= tc('qdisc add dev lo root handle 1: htb');
    await rootQueue;
    const queue = `1:${this.#id.toString(16)}`;
    await tc(`class add dev lo parent 1: classid ${queue} htb rate ${megabits}mbit quantum 1500`);
    await nft(`add rule ${this.#table} leaving ct mark ${this.#marks.all} meta priority set "${queue}"`);
  }
}
