/**
 * Lets `@grpc/grpc-js` find services by their names, like the package `naming/resolver` of etcd's Go client:
 *
 *     import * as grpc from '@grpc/grpc-js';
 *     resolveGrpc(grpc, etcd);
 *     const client = new PaymentsClient('etcd:///payments', grpc.credentials.createInsecure());
 */
import type { Namespace } from '../../client/index.js';
import type { Instances } from './instances.js';
import { service } from './service.js';

/** The subset of `@grpc/grpc-js` that `resolveGrpc` needs. That package must be version 1.10 or later. */
export interface GrpcModule {
  readonly Metadata: new () => object;
  readonly experimental: { registerResolver(scheme: string, resolver: GrpcResolverClass): void };
}

export interface GrpcResolverClass {
  new (target: GrpcTarget, listener: GrpcListener, options: GrpcOptions): GrpcResolver;
  getDefaultAuthority(target: GrpcTarget): string;
}

export interface GrpcResolver {
  updateResolution(): void;
  destroy(): void;
}

interface GrpcTarget {
  readonly path: string;
}

interface GrpcOptions {
  readonly 'grpc.service_config'?: string;
}

interface GrpcEndpoint {
  readonly addresses: { readonly host: string; readonly port: number }[];
}

/** Declared as a method, whose parameters TypeScript checks bivariantly, so that gRPC's narrower types are accepted. */
type GrpcCallback = {
  call(endpoints: object, attributes: object, serviceConfig: object | null, note: string): boolean;
}['call'];

/** The resolver's listener: a function since grpc-js 1.14, and an object before. */
type GrpcListener =
  | GrpcCallback
  | {
      onSuccessfulResolution(endpoints: GrpcEndpoint[], config: object | null, ...others: readonly unknown[]): void;
      onError(failure: object): void;
    };

const unavailable = 14;
const roundRobin = { loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] };

/**
 * Lets `@grpc/grpc-js` find a service by its name, through a target such as `etcd:///payments`. Calls are balanced
 * round-robin, unless the channel sets its own `grpc.service_config`. The channel's list of instances is kept up to
 * date until the channel is closed.
 */
export function resolveGrpc(grpc: GrpcModule, etcd: Namespace): void {
  class EtcdResolver implements GrpcResolver {
    readonly #name: string;
    readonly #listener: GrpcListener;
    readonly #config: object | null;
    #instances: Instances | undefined;
    #isReportScheduled = false;

    constructor({ path }: GrpcTarget, listener: GrpcListener, options: GrpcOptions) {
      this.#name = path;
      this.#listener = listener;
      this.#config = options['grpc.service_config'] === undefined ? roundRobin : null;
    }

    /**
     * Returns the name to verify certificates against: the service name if it is a valid host name, and `etcd`
     * otherwise.
     */
    static getDefaultAuthority({ path }: GrpcTarget): string {
      return /^[\w.-]+$/.test(path) && URL.canParse(`http://${path}`) ? path : 'etcd';
    }

    /** Starts watching the instances. gRPC also calls this after a lost connection, which is a no-op while watching. */
    updateResolution(): void {
      if (this.#instances !== undefined) return;
      const instances = service(etcd, this.#name).instances();
      this.#instances = instances;
      const failed = (cause: unknown) => this.#fail(instances, cause);
      instances.on('error', failed);
      instances.ready.then(() => {
        for (const event of ['join', 'change', 'leave'] as const) instances.on(event, () => this.#changed(instances));
        this.#report(instances);
      }, failed);
    }

    destroy(): void {
      this.#instances?.close();
      this.#instances = undefined;
    }

    /** Reports changes to gRPC, batching those that arrive together. */
    #changed(instances: Instances): void {
      if (this.#isReportScheduled) return;
      this.#isReportScheduled = true;
      setImmediate(() => {
        this.#isReportScheduled = false;
        this.#report(instances);
      });
    }

    #report(instances: Instances): void {
      if (instances !== this.#instances) return;
      const endpoints = [...instances].flatMap(({ address }) => endpointOf(address) ?? []);
      const listener = this.#listener;
      if (typeof listener !== 'function') listener.onSuccessfulResolution(endpoints, this.#config, null, null, {});
      else {
        const config = this.#config && { ok: true, value: this.#config };
        const note = endpoints.length === 0 ? `etcd has no instance of '${this.#name}'` : '';
        listener({ ok: true, value: endpoints }, {}, config, note);
      }
    }

    /** Reports an error. Resolution restarts at the next connection attempt. */
    #fail(instances: Instances, cause: unknown): void {
      if (instances !== this.#instances) return;
      this.#instances = undefined;
      const details = `the instances of '${this.#name}' cannot be read from etcd: ${(cause as Error).message}`;
      const error = { code: unavailable, details, metadata: new grpc.Metadata() };
      if (typeof this.#listener === 'function') this.#listener({ ok: false, error }, {}, null, details);
      else this.#listener.onError(error);
    }
  }
  grpc.experimental.registerResolver('etcd', EtcdResolver);
}

/** Parses `10.0.0.7:8080`, `payments-1:8080` or `[fd00::7]:8080`. Returns undefined for anything else. */
function endpointOf(address: string): GrpcEndpoint | undefined {
  const [, bracketed, plain, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(address) ?? [];
  const host = bracketed ?? plain;
  return host === undefined ? undefined : { addresses: [{ host, port: Number(port) }] };
}
