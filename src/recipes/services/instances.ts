/** The instances of a service, as its callers see them. */
import type { Change, Limits, Namespace } from '../../client/index.js';
import { checkPickOptions, checkUseOptions } from '../mistyped-options.js';
import { Roster, type RosterOptions } from '../presence/roster.js';
import { type Balance, roundRobin } from './balance.js';
import { type Instance, type LiveInstance, readInstance } from './instance.js';

/** Options for `Service.instances`. */
export interface InstancesOptions<Metadata> extends RosterOptions {
  /** The load-balancing policy for `pick` and `use`. Default: `roundRobin()`. */
  readonly balance?: Balance<Metadata> | undefined;
}

/** Options for `Instances.pick`. */
export interface PickOptions<Metadata> {
  /** Instances to exclude, for example because they just failed. */
  readonly except?: ReadonlySet<Instance<Metadata>> | undefined;
}

/** Options for `Instances.use`. */
export interface UseOptions {
  /** Cancels the wait for an instance. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout for finding an instance. It does not apply to the callback. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with the error when the callback fails, to decide whether to retry on another instance. Return true only if
   * the attempt had no effect, for example because it could not connect. Default: no retries.
   */
  readonly retryIf?: ((cause: unknown) => boolean) | undefined;
}

/** A live view of the instances of a service, which also balances calls among them. */
export class Instances<Metadata = unknown> extends Roster<Instance<Metadata>> {
  readonly #balance: Balance<Metadata>;
  /** The cached list of instances. Any change clears it. */
  #list: readonly Instance<Metadata>[] | undefined;

  constructor(keys: Namespace, { balance = roundRobin(), ...options }: InstancesOptions<Metadata>) {
    super(keys, options);
    this.#balance = balance;
    for (const event of ['join', 'change', 'leave'] as const) {
      this.on(event, () => {
        this.#list = undefined;
      });
    }
  }

  protected override learn({ key, pair }: Change): void {
    this.update(key, pair && readInstance(pair, this.get(key)));
  }

  /** Picks an instance. Returns undefined if there is none. */
  pick(options: PickOptions<Metadata> = {}): Instance<Metadata> | undefined {
    checkPickOptions(options);
    const { except } = options;
    this.#list ??= [...this];
    return this.#balance(except?.size ? this.#list.filter((instance) => !except.has(instance)) : this.#list);
  }

  /** Picks an instance, waiting until one is available. */
  waitFor(limits: Limits = {}): Promise<Instance<Metadata>> {
    return this.until(() => this.pick(), limits);
  }

  /**
   * Picks an instance and runs a callback with it. Until the callback has finished, it counts as a call in flight to
   * that instance. The load-balancing policy `leastCalls` uses this count.
   *
   *     const response = await instances.use(({ address }) => fetch(`http://${address}/`));
   */
  async use<Result>(
    work: (instance: Instance<Metadata>) => Promise<Result> | Result,
    options: UseOptions = {},
  ): Promise<Result> {
    checkUseOptions(options);
    const { retryIf } = options;
    const failed = new Set<Instance<Metadata>>();
    for (let instance = await this.waitFor(options); ;) {
      try {
        return await runCounted(instance, work);
      } catch (cause) {
        failed.add(instance);
        const next = retryIf?.(cause) ? this.pick({ except: failed }) : undefined;
        if (next === undefined) throw cause;
        instance = next;
      }
    }
  }
}

async function runCounted<Metadata, Result>(
  instance: LiveInstance<Metadata>,
  work: (instance: Instance<Metadata>) => Promise<Result> | Result,
): Promise<Result> {
  instance.calls++;
  try {
    return await work(instance);
  } finally {
    instance.calls--;
  }
}
