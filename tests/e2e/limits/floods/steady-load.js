/**
 * The load of well-behaved clients, measured in windows: callers on a few connections, paced, each third call a put.
 *
 * A latency counts from when its call was due, so that a server that stalls is charged for all that came to stand in line.
 */

import { utf8 } from '../../../../dist/base/bytes.js';
import { Dialer } from '../../../../dist/client/connection.js';
import { KV } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';
import { CallHead } from '../../../../dist/wire/grpc/client.js';
import { grpcCode } from '../../../../dist/wire/grpc/service.js';
import { encoded } from '../../../harness/client.js';

const connectionCount = 4;
/** Calls begun each second, in groups of five for each of the four connections. */
const perSecond = 2_000;
const groupSize = 20;
const keys = 1_000;
/** What is due while so many calls wait is left out: a machine that cannot keep up would have ever more of them. */
const waitingMax = 2_000;
const pollMs = 10;

export class SteadyLoad {
  errors = [];
  #dialer = new Dialer();
  #connections = [];
  #kinds = [];
  #latencies = [];
  /** Of the paced ones, and of all. */
  #calls = 0;
  #made = 0;
  /** The numbers of those without an answer, the oldest first. */
  #waiting = new Set();
  #sinceMs = performance.now();

  static async connect(port) {
    const load = new SteadyLoad();
    const target = { host: '127.0.0.1', port, onGone: (reason) => load.errors.push(reason) };
    for (let i = 0; i < connectionCount; i++) load.#connections.push(await load.#dialer.dial(target));
    for (const method of [KV.method.put, KV.method.range, KV.method.range]) {
      const value = new Uint8Array(64).fill(120);
      const requests = Array.from({ length: keys }, (_, i) =>
        encoded(method.input, { key: utf8(`steady/${i}`), value }),
      );
      load.#kinds.push({ head: new CallHead(`/etcdserverpb.KV/${method.name}`, `127.0.0.1:${port}`), requests });
    }
    load.timer = setInterval(() => load.#begin(), 2);
    return load;
  }

  /** As much as the server can do, so that its memory is as large as work makes it. */
  async warm(ms) {
    const untilMs = performance.now() + ms;
    const busy = Array.from({ length: 100 }, async () => {
      while (performance.now() < untilMs) await new Promise((resolve) => this.#call(resolve));
    });
    await Promise.all(busy);
  }

  /** Begins the groups that are due by now. */
  #begin() {
    const due = Math.floor(((performance.now() - this.#sinceMs) * perSecond) / 1000 / groupSize) * groupSize;
    while (this.#calls < due) {
      const dueMs = this.#sinceMs + (Math.ceil((this.#calls + 1) / groupSize) * groupSize * 1000) / perSecond;
      const latencies = this.#latencies;
      if (this.#waiting.size < waitingMax) this.#call(() => latencies.push(performance.now() - dueMs));
      this.#calls++;
    }
  }

  #call(done) {
    const number = this.#made++;
    this.#waiting.add(number);
    const { head, requests } = this.#kinds[number % this.#kinds.length];
    this.#connections[number % connectionCount].call(head, requests[number % keys], {
      message() {},
      ended: (_call, code, text) => {
        this.#waiting.delete(number);
        if (code !== grpcCode.ok) this.errors.push(text);
        done();
      },
    });
  }

  /** The p99 in milliseconds of what ends in the next `ms`. */
  async window(ms) {
    this.#latencies = [];
    const latencies = this.#latencies;
    await new Promise((resolve) => setTimeout(resolve, ms));
    return latencies.toSorted((a, b) => a - b)[Math.ceil(0.99 * latencies.length) - 1] ?? 0;
  }

  /** Whether every call that was made until now is answered in the end. */
  async answered(patienceMs) {
    const last = this.#made;
    for (const sinceMs = performance.now(); performance.now() - sinceMs < patienceMs;) {
      const [oldest = last] = this.#waiting;
      if (oldest >= last) return true;
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
    return false;
  }

  close() {
    clearInterval(this.timer);
    this.#dialer.close();
  }
}
