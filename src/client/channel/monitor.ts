/** The state of a client's connections, and the events that it reports. */
import { EventEmitter } from 'node:events';
import type { EtcdError } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';

/**
 * - `idle`: there is no connection, and nothing needs one. The next call connects.
 * - `connecting`: the first connection is being made.
 * - `connected`: there is a connection to at least one member.
 * - `reconnecting`: all connections were lost, and a call, a watch or a lease needs a new one.
 * - `closed`: the client was closed.
 */
export type ConnectionState = 'idle' | 'connecting' | 'connected' | 'reconnecting' | 'closed';

/** The events of a client. Listeners are optional for all of them. */
export interface ClientEvents {
  /** The connection state of the client, `etcd.state`, has changed. */
  state: [state: ConnectionState];
  /** A connection to a member was established. */
  connect: [event: { readonly endpoint: string }];
  /** A connection to a member was lost. */
  disconnect: [event: { readonly endpoint: string; readonly reason: string }];
  /**
   * A connection attempt failed. The client keeps trying for as long as a call, a watch or a lease needs a connection.
   */
  connectError: [event: { readonly endpoint: string; readonly reason: string }];
  /** A call or a stream failed, and will be retried. */
  retry: [event: { readonly error: EtcdError; readonly delayMs: number }];
  /**
   * The client has a new auth token. `user` is undefined if the client did not log in itself, but got the token from
   * the function that you passed as the option `auth`.
   */
  login: [event: { readonly user: string | undefined }];
  /** A login failed. */
  loginError: [error: EtcdError];
  /**
   * The cluster was restored from a backup, or replaced. As a result, this client's watches have failed, and its leases
   * and locks have ended.
   */
  historyReset: [error: HistoryResetError];
  /** A write was rejected because the cluster is full. @internal */
  noSpace: [error: EtcdError];
  /** The client was closed. */
  close: [];
}

export type ClientListener<Name extends keyof ClientEvents> = (...event: ClientEvents[Name]) => void;

export class Monitor {
  /** The error that is currently blocking calls. The next response clears it. */
  lastError: EtcdError | undefined = undefined;
  readonly #emitter = new EventEmitter().setMaxListeners(0);
  #state: ConnectionState = 'idle';
  #connections = 0;
  #hasConnected = false;

  get state(): ConnectionState {
    return this.#state;
  }

  on<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): void {
    this.#emitter.on(name, listener as () => void);
  }

  once<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): void {
    this.#emitter.once(name, listener as () => void);
  }

  off<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): void {
    this.#emitter.off(name, listener as () => void);
  }

  /**
   * Emits an event. A listener's exception becomes an unhandled rejection, so it affects neither the client nor other
   * listeners.
   */
  emit<Name extends keyof ClientEvents>(name: Name, ...event: ClientEvents[Name]): void {
    if (this.#state === 'closed' && name !== 'state' && name !== 'close') return;
    for (const listener of this.#emitter.rawListeners(name)) {
      try {
        listener(...event);
      } catch (cause) {
        void Promise.reject(cause);
      }
    }
  }

  dialing(): void {
    if (this.#connections === 0) this.#setState(this.#hasConnected ? 'reconnecting' : 'connecting');
  }

  connected(endpoint: string): void {
    this.#connections++;
    this.#hasConnected = true;
    this.#setState('connected');
    this.emit('connect', { endpoint });
  }

  disconnected(endpoint: string, reason: string, hasCalls: boolean): void {
    // Streams that failed with the connection are no longer open calls, but `lastError` shows that they will retry.
    const isNeeded = hasCalls || this.lastError !== undefined;
    if (--this.#connections === 0) this.#setState(isNeeded ? 'reconnecting' : 'idle');
    this.emit('disconnect', { endpoint, reason });
  }

  /** Called when the client has been idle for a while, and so has stopped trying to connect. */
  rested(): void {
    if (this.#connections === 0) this.#setState('idle');
  }

  retrying(error: EtcdError, delayMs: number): void {
    this.lastError = error;
    this.emit('retry', { error, delayMs });
  }

  closed(): void {
    if (this.#state === 'closed') return;
    this.#setState('closed');
    this.emit('close');
  }

  #setState(state: ConnectionState): void {
    if (this.#state === state || this.#state === 'closed') return;
    this.#state = state;
    this.emit('state', state);
  }
}
