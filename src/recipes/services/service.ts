/** Service registration and discovery by name. */

import { checkNoOptions } from '../../base/call-options.js';
import type { Namespace } from '../../client/index.js';
import { checkRegisterOptions, checkViewOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { Presence, type PresenceOptions } from '../presence/presence.js';
import { encodeEndpoint } from './instance.js';
import { Instances, type InstancesOptions } from './instances.js';

/** Options for `Service.register`. */
export interface RegisterOptions<Metadata> extends PresenceOptions {
  /** Metadata for callers, such as `{ zone: 'a', weight: 2 }`. */
  readonly metadata?: Metadata | undefined;
}

/** An instance that this process registered. `set` updates its metadata, and `leave` deregisters it. */
export type Registration<Metadata = unknown> = Presence<Metadata | undefined>;

/** A named service, as returned by `service`. Servers register instances of it, and callers discover them. */
export class Service<Metadata = unknown> {
  readonly #keys: Namespace;
  readonly #name: string;

  constructor(etcd: Namespace, name: string) {
    this.#keys = etcd.namespace(`${name}/`);
    this.#name = name;
  }

  /**
   * Registers an instance, which stays registered until you call `leave` on the result or this process exits. If the
   * cluster is unreachable, the call waits until it can be reached. If the registration is lost later, for example in a
   * network partition, it is restored automatically.
   */
  register(address: string, options: RegisterOptions<Metadata> = {}): Promise<Registration<Metadata>> {
    checkRegisterOptions(options);
    if (checkedName(address, 'an address') === '')
      throw new TypeError(`an instance of '${this.#name}' needs an address`);
    const { metadata, ...rest } = options;
    const encode = (metadata: Metadata | undefined) => encodeEndpoint(address, metadata);
    return Presence.begin(this.#keys, { ...rest, key: address, value: metadata, encode });
  }

  /** Returns a live view of the instances. */
  instances(options: InstancesOptions<Metadata> = {}): Instances<Metadata> {
    checkViewOptions(options);
    return new Instances(this.#keys, options);
  }
}

/**
 * Returns the service with this name, for registration and discovery.
 *
 *     const payments = service(etcd, 'payments');
 *     await using registration = await payments.register('10.0.0.7:8080');
 *
 *     using instances = payments.instances();
 *     await instances.use(({ address }) => fetch(`http://${address}/`));
 *
 * Service names nest at slashes, as in etcd's Go client: instances of `payments/admin` are also instances of
 * `payments`.
 */
export function service<Metadata = unknown>(etcd: Namespace, name: string): Service<Metadata>;
export function service<Metadata = unknown>(etcd: Namespace, name: string, unexpected: object = {}): Service<Metadata> {
  checkNoOptions(unexpected);
  return new Service(etcd, checkedName(name, 'the name of a service'));
}
