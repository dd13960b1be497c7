/**
 * The network between the members. Every peer connection runs through one of our proxies, in a thread of its own.
 *
 *     member 0 --dials--> proxy of member 1 --dials--> member 1
 *
 * Members advertise the proxy's port as their own. All members dial the same address, so the proxy identifies the
 * caller by the process that holds the socket. A link is one direction between two members. It covers the bytes of all
 * their connections that flow in this direction, whichever side dialled, because rafthttp sends messages in responses
 * as well as in requests.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export class Links {
  #worker;
  #places;

  /** `places` holds for each member the port that it advertises and the port that it listens on. */
  static async start(places) {
    const links = new Links();
    links.#places = places;
    links.#worker = new Worker(new URL('./links-worker.js', import.meta.url), { workerData: places });
    await once(links.#worker, 'message');
    return links;
  }

  /** Sets the process id of each member. */
  pids(pids) {
    this.#worker.postMessage({ pids });
  }

  /**
   * Blocks one direction until `heal`. Nothing arrives, not even the end of a connection, and the two members cannot
   * open new connections.
   */
  blackhole(from, to) {
    this.#worker.postMessage({ blackhole: this.#way(from, to) });
  }

  /** Breaks all current connections between two members. */
  cut(from, to) {
    this.#worker.postMessage({ cut: this.#way(from, to) });
  }

  /** Delays everything in one direction until `heal`. */
  delay(from, to, delayMs) {
    this.#worker.postMessage({ delay: { ...this.#way(from, to), delayMs } });
  }

  /** Delivers everything that was held back, as TCP's retransmission would. */
  heal() {
    this.#worker.postMessage({ heal: true });
  }

  /** Each end is a `Member` of the cluster, or its index. */
  #way(...ends) {
    const [from, to] = ends.map((end) => {
      const index = this.#places.findIndex(({ port }, i) => end === i || end?.peerPort === port);
      if (index < 0) throw new TypeError(`a link ends at a member of the cluster or its index, not at ${end}`);
      return index;
    });
    return { from, to };
  }

  close() {
    return this.#worker.terminate();
  }
}
