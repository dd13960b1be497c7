/**
 * Compares the events that watchers of both servers receive. They must be the same events in the same order. Events
 * that both have reported are compared and dropped.
 */
import { firstDifference } from './answers.js';
import { Follower } from './follower.js';

export class History {
  #followers;
  /** Events that only one of the two servers has sent so far. */
  #ahead = [[], []];
  #compared = 0;
  /** Describes the first difference. */
  #found;

  constructor(clients, from) {
    this.from = from;
    this.#followers = clients.map((client, side) => new Follower(client, from, (events) => this.#told(side, events)));
  }

  #told(side, events) {
    for (const event of events) this.#ahead[side].push(event);
    const [etcd, quorate] = this.#ahead;
    const both = Math.min(etcd.length, quorate.length);
    for (let i = 0; i < both; i++) this.#found ??= firstDifference(etcd[i], quorate[i], `event ${this.#compared + i}`);
    this.#compared += both;
    for (const events of this.#ahead) events.splice(0, both);
  }

  /** Resolves to a description of the first difference up to a revision, or to undefined. */
  async difference(revision) {
    await Promise.all(this.#followers.map((follower) => follower.reach(revision)));
    const [etcd, quorate] = this.#ahead;
    const found = this.#found ?? firstDifference(etcd[0], quorate[0], `event ${this.#compared}`);
    return found && `Watch from revision ${this.from}\n  differs in ${found}`;
  }

  /** Stops watching one server, which is about to go down. */
  pause(side) {
    this.#followers[side].close();
  }

  goOn(side, client) {
    this.#followers[side].goOn(client);
  }

  close() {
    for (const follower of this.#followers) follower.close();
  }
}
