/** Accesses one token's keys in the discovery cluster. `cluster/discovery.ts` describes them. */
import { type Bytes, text, utf8 } from '../../../base/bytes.js';
import type { Logger } from '../../../base/logger.js';
import { Channel } from '../../../client/channel/channel.js';
import { type ChannelOptions, channelDefaults } from '../../../client/channel/options.js';
import { EtcdError } from '../../../client/errors.js';
import { nextChange } from '../../../client/next-change.js';
import { type Registrant, type RegistryKeys, registryKeys } from '../../../cluster/discovery.js';
import { kvService } from '../../../gen/api.js';
import { type JoinableRegistry, type RegistryAtRevision, RegistryError } from './registry.js';

/** Connection settings for the discovery cluster. */
export interface RegistryAccess
  extends Pick<
    ChannelOptions,
    | 'tls'
    | 'serverName'
    | 'user'
    | 'password'
    | 'authToken'
    | 'dialTimeoutMs'
    | 'requestTimeoutMs'
    | 'keepaliveTimeMs'
    | 'keepaliveTimeoutMs'
  > {
  readonly endpoints: readonly string[];
}

/** Rethrows an error with the server's own message, for logs and the command line. */
function rethrowWithServerText(cause: unknown): never {
  if (!(cause instanceof EtcdError)) throw cause;
  // Retrying with the same password cannot succeed.
  throw cause.is('authFailed') ? new RegistryError(cause.text, { cause }) : new Error(cause.text, { cause });
}

export class RegistryClient implements JoinableRegistry {
  readonly keys: RegistryKeys;
  readonly #channel: Channel;
  readonly #dialTimeoutMs: number;
  readonly #keyRange: { readonly key: Bytes; readonly rangeEnd: Bytes };

  /** Throws if the options are invalid. All methods reject if the cluster is unreachable or returns an error. */
  constructor(token: string, access: RegistryAccess, log: Logger) {
    // The channel would drop the user, and act as that of the certificate.
    if (!access.authToken && !access.user !== !access.password)
      throw new RegistryError('the user and the password for discovery must be given together, and must not be empty');
    this.keys = registryKeys(token);
    this.#channel = new Channel({ ...access, log });
    this.#dialTimeoutMs = access.dialTimeoutMs ?? channelDefaults.dialTimeoutMs;
    const { members } = this.keys;
    // The range covers the prefix `members/`, because `0` is the character after `/`.
    this.#keyRange = { key: utf8(members), rangeEnd: utf8(members.replace(/\/$/, '0')) };
  }

  get members(): string {
    return this.keys.members;
  }

  async login(): Promise<void> {
    await this.#channel.logIn(this.#dialTimeoutMs).catch(rethrowWithServerText);
  }

  async read(): Promise<RegistryAtRevision> {
    const size = await this.#range({ key: utf8(this.keys.size) });
    const { kvs, header } = await this.#range(this.#keyRange);
    return {
      size: size.kvs[0] && text(size.kvs[0].value),
      registrants: kvs
        .toSorted((a, b) => a.createRevision - b.createRevision)
        .map(({ key, value }) => ({ id: text(key).slice(this.keys.members.length), urls: text(value).trim() })),
      revision: header?.revision ?? 0,
    };
  }

  async register({ id, urls }: Registrant): Promise<void> {
    await this.#put(this.keys.members + id, urls);
  }

  async setSize(size: number): Promise<void> {
    await this.#put(this.keys.size, String(size));
  }

  /** Resolves when a member may have registered, or changed its entry, since the given revision. */
  async waitForChange(since: number): Promise<void> {
    await nextChange(this.#channel, this.#keyRange, since).catch(rethrowWithServerText);
  }

  [Symbol.dispose](): void {
    this.#channel.close();
  }

  async #put(key: string, value: string): Promise<void> {
    await this.#channel.call(kvService.put, { key: utf8(key), value: utf8(value) }).catch(rethrowWithServerText);
  }

  #range(range: { readonly key: Bytes; readonly rangeEnd?: Bytes }) {
    return this.#channel.call(kvService.range, range).catch(rethrowWithServerText);
  }
}
