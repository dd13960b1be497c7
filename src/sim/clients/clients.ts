/**
 * The clients of simulated members. They call any serving member, and pass the responses to the checker.
 *
 * When a process dies, the outcome of its pending requests is unknown, and its watches continue on another process.
 */
import { utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { Checker } from '../checkers/checker.js';
import type { SimHost } from '../machine/host.js';
import { Exchange, type ExchangeDeps } from './exchange.js';
import { KvClient } from './kv-client.js';
import { LeaseClient } from './lease-client.js';
import { OrdinaryClient } from './ordinary-client.js';
import { RandomClient } from './random-client.js';
import { Watches } from './watches.js';

const callsMax = { few: 6, ordinary: 1000 };

export interface ClientsOptions extends Pick<ExchangeDeps, 'open' | 'givesUpEarly' | 'after'> {
  /** Whether one of the clients has a realistic access pattern. */
  readonly ordinary: boolean;
}

export class Clients {
  readonly #random: Random;
  readonly #checker: Checker;
  readonly exchange: Exchange;
  readonly kv: KvClient;
  readonly watches: Watches;
  readonly leases: LeaseClient;
  readonly #randomClient: RandomClient;
  readonly #ordinary: OrdinaryClient | undefined;
  #nextCompaction = 0;

  constructor(random: Random, checker: Checker, nowMs: () => number, { ordinary, ...options }: ClientsOptions) {
    this.#random = random;
    this.#checker = checker;
    const exchange = new Exchange({
      random,
      checker,
      nowMs,
      callsMax: ordinary ? callsMax.ordinary : callsMax.few,
      ...options,
    });
    this.exchange = exchange;
    this.watches = new Watches(exchange, random);
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'].map(utf8);
    const kv = new KvClient(exchange, checker);
    this.kv = kv;
    const leases = new LeaseClient(exchange, checker, nowMs);
    this.leases = leases;
    const deps = { random, exchange, checker, kv, leases, watches: this.watches, keys, deletesRanges: !ordinary };
    this.#randomClient = new RandomClient(deps);
    if (ordinary) this.#ordinary = new OrdinaryClient(deps, keys);
  }

  get waiting(): boolean {
    return this.exchange.waiting;
  }

  get responses(): number {
    return this.exchange.responses;
  }

  get unknownOutcomes(): number {
    return this.exchange.unknownOutcomes;
  }

  /** Replaces all earlier processes with this one. */
  switchTo(host: SimHost): void {
    for (const before of this.exchange.hosts) this.removeHost(before);
    this.addHost(host);
  }

  addHost(host: SimHost): void {
    this.exchange.addHost(host);
    this.watches.reopen();
  }

  /** Removes a process that has ended. Its open requests get no response. */
  removeHost(host: SimHost): void {
    this.exchange.removeHost(host);
    this.watches.dropCallsTo(host);
    this.watches.reopen();
  }

  /** Lets some clients send requests. */
  step(): void {
    for (let times = this.#random.below(3); times > 0; times--) this.#randomClient.step();
    this.#ordinary?.step();
  }

  /** Compacts to the revision of the previous call, as Kubernetes does. */
  compact(): void {
    if (this.#nextCompaction > 0) this.kv.compact(this.#nextCompaction, false);
    this.#nextCompaction = this.#checker.seenRevision;
  }

  /** Handles the output of `host` after its turn, and submits its responses to the checker. */
  poll(host: SimHost): void {
    this.#checker.catchUp(host);
    this.exchange.poll(host);
    this.watches.poll(host);
    this.watches.reopen();
  }

  /** Writes through `host`, as a client that knows only this process. */
  putVia(host: SimHost): void {
    if (this.exchange.hosts.includes(host)) this.kv.put({ key: utf8('a'), value: utf8('v') }, { host });
  }

  /** Reads the newest state from `host`, as a client that knows only this process. */
  rangeVia(host: SimHost): void {
    if (this.exchange.hosts.includes(host)) this.#randomClient.range(host);
  }
}
