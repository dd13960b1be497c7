/**
 * The workload of `quorate dev --demo`: a small shop with registered services, configuration, a lock, an election and
 * orders. It uses the client and the recipes, as an application would.
 *
 * The user kills members at will, so every activity starts again after an error.
 *
 * Invariant: it never writes to a cluster that this run did not found. That cluster has a random ID, and a connection
 * is used only after its server has reported this ID. So it does not matter who holds a member's port, or which data
 * or cluster the flags after `--` name.
 */
import { setTimeout } from 'node:timers/promises';
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { ClusterId } from '../../base/ids.js';
import { Channel } from '../../client/channel/channel.js';
import type { Endpoint } from '../../client/channel/endpoint.js';
import { Etcd } from '../../client/etcd.js';
import { UnaryResponse } from '../../client/unary.js';
import { clusterIdOf } from '../../cluster/ids.js';
import { authService } from '../../gen/api.js';
import { service, whileLeading } from '../../recipes/index.js';
import { CallHead } from '../../wire/grpc/client.js';
import { decode } from '../../wire/proto/table-codec.js';
import type { MemberConfig } from './member-process.js';
import { rootAccount } from './users.js';

const services = { api: 3, checkout: 2, search: 2 };
const configuration = {
  'config/checkout/limits': { daily: 5000, single: 2500, currencies: ['EUR', 'USD'] },
  'config/search/index': { shards: 4, replicas: 2 },
  'config/features': { newCart: true, darkMode: false },
};
/** Orders overwrite each other, so that the number of keys stays small. */
const orderKeyCount = 50;
/** Long enough for a person to find the holder in the dashboard, read the dialog and release the lock. */
const lockHeldMs = 30_000;
const retryMs = 1000;
const identifyTimeoutMs = 10_000;

/** A channel that connects only to the cluster that `founders` have founded. */
class OwnClusterChannel extends Channel {
  readonly #clusterId: ClusterId;

  constructor(founders: readonly MemberConfig[]) {
    const [first] = founders;
    super({
      endpoints: founders.map(({ clientUrl }) => clientUrl),
      tls: first?.certificates?.client,
      ...(first?.hasUsers && rootAccount),
    });
    this.#clusterId = clusterIdOf(founders.map(({ id }) => id));
  }

  protected override async dial(endpoint: Endpoint, onGone: (reason: string) => void) {
    const connection = await super.dial(endpoint, onGone);
    // This method needs no login.
    const { path, response } = authService.authStatus;
    const head = new CallHead(path, endpoint.authority, { scheme: endpoint.isSecure ? 'https' : 'http' });
    try {
      const message = await new Promise<Bytes>((resolve, reject) => {
        connection.call(head, noBytes, new UnaryResponse(resolve, reject), identifyTimeoutMs);
      });
      if (decode(response, message).header?.clusterId !== this.#clusterId)
        throw new Error('this member belongs to another cluster');
      return connection;
    } catch (cause) {
      connection.drain();
      throw cause;
    }
  }
}

export class Demo {
  readonly #etcd: Etcd;
  readonly #stopping = new AbortController();

  constructor(members: readonly MemberConfig[]) {
    this.#etcd = new Etcd(new OwnClusterChannel(members));
  }

  /** Resolves when the configuration and the services are in place. The traffic continues until `stop`. */
  async start(): Promise<void> {
    for (const [key, value] of Object.entries(configuration)) await this.#etcd.put(key, JSON.stringify(value));
    await Promise.all(Object.entries(services).map(([name, count], at) => this.#register(name, count, at + 1)));
    for (const worker of [1, 2, 3]) void this.#repeat(() => this.#holdLock(worker));
    for (const _ of [1, 2]) void this.#repeat(() => this.#lead());
    for (const _ of [1, 2, 3]) void this.#repeat(() => this.#placeOrder());
    void this.#repeat(() => this.#scale());
    void this.#repeat(() => this.#watchOrders());
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#etcd.close();
  }

  async #register(name: string, count: number, subnet: number): Promise<void> {
    const instances = service(this.#etcd, `services/${name}`);
    for (let at = 1; at <= count; at++)
      await instances.register(`10.0.${subnet}.${at}:8080`, { metadata: { zone: at % 2 === 0 ? 'b' : 'a' } });
  }

  async #holdLock(worker: number): Promise<void> {
    await using lock = await this.#etcd.lock('locks/billing', { signal: this.#stopping.signal });
    await this.#etcd.put('jobs/billing', JSON.stringify({ worker, startedAt: new Date() }));
    await this.#sleep(lockHeldMs, lock.signal);
  }

  #lead(): Promise<void> {
    return whileLeading(this.#etcd, 'elections/scheduler', { signal: this.#stopping.signal }, (_, lost) =>
      this.#sleep(30_000, lost),
    );
  }

  /** Simulates an order with one write and two reads. The rate oscillates with a period of about a minute. */
  async #placeOrder(): Promise<void> {
    const key = `orders/${1000 + Math.floor(Math.random() * orderKeyCount)}`;
    await this.#etcd.get('config/checkout/limits');
    await this.#etcd.put(key, JSON.stringify({ cents: Math.ceil(Math.random() * 20_000), placedAt: new Date() }));
    await this.#etcd.get(key);
    await this.#sleep(Math.random() * (300 + 150 * Math.sin(Date.now() / 10_000)));
  }

  /** Registers an extra API instance for a while, and updates the configuration. */
  async #scale(): Promise<void> {
    await this.#sleep(10_000);
    await using _instance = await service(this.#etcd, 'services/api').register('10.0.1.9:8080');
    const limits = { ...configuration['config/checkout/limits'], daily: 1000 * Math.ceil(5 + Math.random() * 5) };
    await this.#etcd.put('config/checkout/limits', JSON.stringify(limits));
    await this.#sleep(10_000);
  }

  /** Watches the orders and compacts periodically, to bound the history of a long-running demo. */
  async #watchOrders(): Promise<void> {
    const keptRevisions = 10_000;
    let compacted = 0;
    for await (const { revision } of this.#etcd.watch({ prefix: 'orders/' }, { signal: this.#stopping.signal })) {
      if (revision - compacted < 2 * keptRevisions) continue;
      compacted = revision - keptRevisions;
      await this.#etcd.compact(compacted);
    }
  }

  async #repeat(activity: () => Promise<void>): Promise<void> {
    while (!this.#stopping.signal.aborted) await activity().catch(() => this.#sleep(retryMs));
  }

  /** Sleeps for `ms`, or until the demo stops or `lost` aborts. */
  #sleep(ms: number, lost?: AbortSignal): Promise<void> {
    const signal = lost === undefined ? this.#stopping.signal : AbortSignal.any([this.#stopping.signal, lost]);
    return setTimeout(ms, undefined, { signal }).catch(() => {});
  }
}
