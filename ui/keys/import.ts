/** Imports the keys of a file in order. It always reports how many were imported, even after a failure. */
import { batchesOf } from '../../src/cli/ctl/data/pair-file';
import { shownKey } from '../api/bytes';
import { ApiError, errorMessage } from '../api/errors';
import { t } from '../app/texts';
import type { Operation } from '../components/action';
import { whole } from '../components/format';
import type { ImportPlan } from './import-plan';
import type { ConditionalPut } from './store';

/** Enough to outlast an election. */
const attemptsMax = 10;
const retryMs = 1000;
const transient = /timed out|deadline exceeded|no leader|leader changed|too many requests|proposal dropped/;
const mayHaveApplied = /timed out|deadline exceeded|leader changed|server stopped/;
/** Errors that a single pair can cause. */
const aboutOneKey = /permission denied|too large|larger than max|too many operations/;

/** Sends one transaction. Returns how many pairs were put; the conditions of the others failed. */
export type PutBatch = (batch: readonly ConditionalPut[]) => Promise<number>;

export class Import {
  readonly #plan: ImportPlan;
  readonly #putBatch: PutBatch;
  readonly #running: Operation;
  #put = 0;
  #kept = 0;
  /** The number of pairs that a retry did not put, which an earlier attempt may have put. */
  #unknown = 0;
  /** The number of pairs in a transaction whose outcome is unknown. */
  #uncertain = 0;

  constructor(plan: ImportPlan, putBatch: PutBatch, running: Operation) {
    this.#plan = plan;
    this.#putBatch = putBatch;
    this.#running = running;
  }

  get #sent(): number {
    return this.#put + this.#kept + this.#unknown;
  }

  async run(): Promise<string> {
    try {
      for await (const batch of batchesOf(this.#plan.puts)) {
        if (this.#running.stopped.aborted) return `${t('Stopped.')} ${this.#account()}`;
        this.#running.setProgress(`${whole(this.#sent)} / ${whole(this.#plan.puts.length)}`);
        await this.#send(batch);
      }
      return this.#account();
    } catch (cause) {
      const key = shownKey(this.#plan.puts[this.#sent]?.key ?? new Uint8Array());
      throw new Error(
        `${key}: ${errorMessage(cause)}. ${this.#account()} ${t('You can safely import the same file again.')}`,
      );
    }
  }

  async #send(batch: readonly ConditionalPut[], attempt = 1): Promise<void> {
    try {
      const put = await this.#putBatch(batch);
      this.#put += put;
      if (this.#uncertain > 0) this.#unknown += batch.length - put;
      else this.#kept += batch.length - put;
      this.#uncertain = 0;
    } catch (cause) {
      if (batch.length > 1 && aboutOneKey.test(errorMessage(cause))) {
        // Bisect the batch to find the rejected pair.
        await this.#send(batch.slice(0, batch.length >> 1));
        return this.#send(batch.slice(batch.length >> 1));
      }
      if (!(cause instanceof ApiError) || mayHaveApplied.test(cause.message)) this.#uncertain = batch.length;
      const isTransient = !(cause instanceof ApiError) || transient.test(cause.message);
      if (!isTransient || attempt === attemptsMax) throw cause;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      if (this.#running.stopped.aborted) throw cause;
      await this.#send(batch, attempt + 1);
    }
  }

  #account(): string {
    const { puts, leased, same, keepsExisting } = this.#plan;
    const all = whole(puts.length + leased + same);
    const sentences = [t('Imported {n} of {all} keys.', { n: whole(this.#put), all })];
    const kept = keepsExisting ? '{n} already existed.' : 'Skipped {n} that someone changed after the preview.';
    if (this.#kept > 0) sentences.push(t(kept, { n: whole(this.#kept) }));
    if (same > 0) sentences.push(t('{n} had the same value.', { n: whole(same) }));
    if (leased > 0) sentences.push(t('Skipped {n} with a lease.', { n: whole(leased) }));
    if (this.#unknown > 0)
      sentences.push(t('A response was lost, so {n} more may have been imported.', { n: whole(this.#unknown) }));
    if (this.#uncertain > 0)
      sentences.push(t('The next {n} may also have been written.', { n: whole(this.#uncertain) }));
    return sentences.join(' ');
  }
}
