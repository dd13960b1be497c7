import type { HistoryResetError, Namespace } from '../client/index.js';

/** Notices that the cluster was restored from a backup, for recipes that remember a revision. */
export class RestoreListener implements Disposable {
  readonly #etcd: Namespace;
  readonly #controller = new AbortController();
  readonly #abort = (error: HistoryResetError) => this.#controller.abort(error);

  constructor(etcd: Namespace) {
    this.#etcd = etcd;
    etcd.once('historyReset', this.#abort);
  }

  /** Aborts at the first restore, with its `HistoryResetError`. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  [Symbol.dispose](): void {
    this.#etcd.off('historyReset', this.#abort);
  }
}
