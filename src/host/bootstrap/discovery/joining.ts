/**
 * Joins a new cluster through a registry, by carrying out the decisions of `cluster/discovery.ts`. Requests to an
 * unresponsive registry are retried indefinitely.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.js';
import type { Fields } from '../../../base/logger.js';
import { printDuration } from '../../../base/text/go-text.js';
import { clusterIsFull, isValid, nextStep, type Registrant, retryMsOf, type Step } from '../../../cluster/discovery.js';
import { type JoinableRegistry, RegistryError } from './registry.js';

/** Discovery failed, so this member cannot join. The message matches etcd's. */
export class DiscoveryFailed extends Error {
  override readonly name = 'DiscoveryFailed';
  /** True if the cluster reached its intended size before this member registered. */
  readonly isFull: boolean;

  constructor(cause: unknown) {
    const reason = errorText(cause);
    super(`failed to join discovery cluster (${reason})`, { cause });
    this.isFull = reason === clusterIsFull;
  }
}

export type LogEvent = (level: 'info' | 'warn' | 'error', msg: string, fields: Fields) => void;

/** Resolves to the members that `join` has found, and logs the outcome. Rejects with `DiscoveryFailed`. */
export async function joinCluster(join: () => Promise<string>, logEvent: LogEvent): Promise<string> {
  try {
    const cluster = await join();
    logEvent('info', 'discovery joined cluster successfully', { cluster });
    return cluster;
  } catch (cause) {
    logEvent('error', 'discovery failed to join cluster', { error: errorText(cause) });
    throw new DiscoveryFailed(cause);
  }
}

/** Retries `attempt` until it succeeds or fails permanently. */
export async function withRetries<T>(attempt: () => Promise<T>, logEvent: LogEvent): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (cause) {
      if (cause instanceof RegistryError) throw cause;
      const backoffMs = retryMsOf(failures);
      logEvent('warn', 'retry connecting to discovery service', {
        reason: errorText(cause),
        backoff: printDuration(backoffMs),
      });
      await sleep(backoffMs);
    }
  }
}

export class RegistryJoin {
  #hasRegistered = false;
  /** The entries that have been logged. */
  readonly #logged = new Set<string>();

  constructor(
    readonly own: Registrant,
    readonly registry: JoinableRegistry,
    readonly logEvent: LogEvent,
  ) {}

  async join(): Promise<string> {
    for (;;) {
      const step = await withRetries(() => this.#takeStep(), this.logEvent);
      if (step.kind === 'joined') return step.initialCluster;
      if (step.kind === 'rejected') throw new Error(step.reason);
    }
  }

  async #takeStep(): Promise<Step> {
    const registry = await this.registry.read();
    for (const registrant of registry.registrants) this.#logOnce(registrant);
    const step = nextStep(this.own, this.#hasRegistered, registry);
    if (step.kind === 'register') {
      await this.registry.register(this.own);
      this.#hasRegistered = true;
      this.logEvent('info', 'register member itself successfully', this.#fieldsOf(this.own));
    } else if (step.kind === 'wait') {
      const { size, found } = step;
      this.logEvent('info', 'waiting for peers from discovery service', { clusterSize: size, 'found-peers': found });
      await this.registry.waitForChange(registry.revision);
    }
    return step;
  }

  #logOnce(registrant: Registrant): void {
    const fields = this.#fieldsOf(registrant);
    const entry = Object.values(fields).join(' ');
    if (this.#logged.has(entry)) return;
    this.#logged.add(entry);
    if (isValid(registrant)) this.logEvent('info', 'found peer from discovery service', fields);
    else this.logEvent('warn', 'invalid peer info returned from discovery service', fields);
  }

  #fieldsOf({ id, urls }: Registrant): Fields {
    return { memberKey: this.registry.members + id, memberInfo: urls };
  }
}
