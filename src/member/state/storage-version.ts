/**
 * Maintains the record that holds the version of the stored data. Older servers read it to find out whether they can
 * read the rest. It follows the cluster's version, up as well as down, because all supported versions store data in the
 * same form.
 */
import { text, utf8 } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { apiVersion, minClusterVersion } from '../../base/version.js';
import type { MembershipStore } from '../../cluster/store.js';
import { shortVersion } from '../../cluster/version.js';
import { buckets, storageVersionKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import type { MemberOptions } from '../config/options.js';

export class StorageVersion {
  readonly #options: MemberOptions;
  readonly #values: ValueStore;
  readonly #members: MembershipStore;
  readonly #log: Logger;
  #current: string | undefined;

  constructor(
    options: MemberOptions,
    deps: { readonly values: ValueStore; readonly members: MembershipStore; readonly log: Logger },
  ) {
    this.#options = options;
    this.#values = deps.values;
    this.#members = deps.members;
    this.#log = deps.log;
    this.#load();
  }

  /**
   * For example `3.7.0`. Undefined while the cluster has no version yet, and for data of 3.5 and older. Cached, because
   * peers also request it during a snapshot install.
   */
  get current(): string | undefined {
    return this.#current;
  }

  /** Called when the cluster's version has been set, or when the records have been replaced. */
  sync(): void {
    this.#load();
    this.#update();
    this.#load();
  }

  #load(): void {
    const bytes = this.#values.getRecord(buckets.meta, storageVersionKey);
    this.#current = bytes === undefined ? undefined : text(bytes);
  }

  #update(): void {
    const { version, downgrade } = this.#members;
    if (version === undefined || version === minClusterVersion) return;
    const { current } = this;
    // etcd 3.5 has no such record, and would leave it stale.
    if (/^3\.[0-5]\./.test(version)) {
      if (current !== undefined) this.#values.deleteRecord(buckets.meta, storageVersionKey);
      return;
    }
    if (current !== undefined && shortVersion(current) === shortVersion(version)) return;
    this.#values.setRecord(buckets.meta, storageVersionKey, utf8(version));
    this.#log.info('updated storage version', {
      'local-member-id': idToHex(this.#options.memberId),
      'new-storage-version': version,
    });
    if (!downgrade.enabled) return;
    const versions = { 'target-version': downgrade.targetVersion, 'server-version': apiVersion };
    this.#log.info('The server is ready to downgrade', versions);
  }
}
