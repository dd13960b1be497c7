/** Provides the TLS settings for each new connection, from static options or from a callback. */
import type { ConnectionOptions } from 'node:tls';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import { abortable } from '../abortable.js';
import { callbackFailed } from '../errors.js';
import { loggerOf } from '../log.js';
import { signalOf } from '../time-limit.js';
import { type ClientChannelOptions, channelDefaults } from './options.js';

export class TlsSource {
  readonly #options: ClientChannelOptions;
  readonly #source: SecureDialing | (() => TlsSettings | Promise<TlsSettings>);

  /** Throws if fixed settings are invalid. */
  constructor(options: ClientChannelOptions) {
    const tls = options.tls ?? {};
    this.#options = options;
    this.#source = typeof tls === 'function' ? tls : this.#dialerOf(tls);
  }

  async to(host: string): Promise<ConnectionOptions> {
    const source = this.#source;
    if (source instanceof SecureDialing) return source.to(host);
    const timeoutMs = this.#options.dialTimeoutMs ?? channelDefaults.dialTimeoutMs;
    try {
      const tls = await abortable(Promise.resolve(source()), signalOf({ timeoutMs }));
      if (typeof tls !== 'object' || tls === null) throw new TypeError('it must return { ca, cert, key }');
      return this.#dialerOf(tls).to(host);
    } catch (cause) {
      throw callbackFailed('tls', cause);
    }
  }

  #dialerOf(tls: TlsSettings): SecureDialing {
    const { log, srv } = this.#options;
    const dialer = new SecureDialing(tls, loggerOf(log));
    if (srv !== undefined) dialer.requireDomain(srv);
    return dialer;
  }
}
