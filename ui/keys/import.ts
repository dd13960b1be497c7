/**
 * Imports the keys of a file in order, with the writer of `quoratectl import`. It adds the retries that the command gets
 * from its client, and always reports how many keys were imported, even after a failure.
 */
import { BatchWriter } from '../../src/cli/ctl/batch-writer';
import { batchesOf } from '../../src/cli/ctl/data/pair-file';
import { Failure } from '../../src/cli/ctl/failure';
import type { Caller } from '../../src/client/caller';
import { EtcdError } from '../../src/client/errors';
import { grpcCode } from '../../src/wire/grpc/service';
import { shownKey } from '../api/bytes';
import { errorMessage } from '../api/errors';
import { t } from '../app/texts';
import type { Operation } from '../components/action';
import { whole } from '../components/format';
import type { ImportPlan } from './import-plan';

/** Enough to outlast an election. */
const attemptsMax = 10;
const retryMs = 1000;
const transient = /timed out|deadline exceeded|no leader|leader changed|too many requests|proposal dropped/;

export class Import {
  readonly #plan: ImportPlan;
  readonly #writer: BatchWriter;
  readonly #running: Operation;
  #put = 0;
  #kept = 0;
  /** The number of pairs that a retry did not put, which an earlier attempt may have put. */
  #unknown = 0;
  /** The number of pairs in a transaction whose outcome is unknown. */
  #uncertain = 0;

  constructor(plan: ImportPlan, caller: Pick<Caller, 'call'>, running: Operation) {
    this.#plan = plan;
    this.#running = running;
    this.#writer = new BatchWriter(caller, (_, outcome) => {
      if (outcome === 'written') this.#put++;
      else if (this.#uncertain > 0) this.#unknown++;
      else this.#kept++;
      this.#uncertain = Math.max(0, this.#uncertain - 1);
    });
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
      // The writer has named a key that is too large, and another attempt would fail there again.
      if (cause instanceof Failure) throw new Error(`${cause.message}. ${this.#account()}`);
      const key = shownKey(this.#plan.puts[this.#sent]?.key ?? new Uint8Array());
      throw new Error(
        `${key}: ${errorMessage(cause)}. ${this.#account()} ${t('You can safely import the same file again.')}`,
      );
    }
  }

  async #send(batch: ImportPlan['puts'], attempt = 1): Promise<void> {
    const first = this.#sent;
    try {
      await this.#writer.send(
        batch.map(({ key, value, revision }) => ({ key, modRevision: revision, put: { value } })),
      );
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      const rest = batch.slice(this.#sent - first);
      if (rest.length > 1 && cause.is('permissionDenied')) {
        // Bisect the batch to find the rejected pair.
        await this.#send(rest.slice(0, rest.length >> 1));
        return this.#send(rest.slice(rest.length >> 1));
      }
      if (cause.is('outcomeUnknown')) this.#uncertain = rest.length;
      // A rate limit only slows the import down, however long it takes.
      const isPaced = cause.is('rateExceeded');
      const isTransient = cause.code === grpcCode.unavailable || transient.test(cause.text);
      if (!isPaced && (!isTransient || attempt === attemptsMax)) throw cause;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      if (this.#running.stopped.aborted) throw cause;
      await this.#send(rest, isPaced ? attempt : attempt + 1);
    }
  }

  #account(): string {
    const { puts, leased, omitted, same, keepsExisting } = this.#plan;
    const all = whole(puts.length + leased + omitted + same);
    const sentences = [t('Imported {n} of {all} keys.', { n: whole(this.#put), all })];
    const kept = keepsExisting ? '{n} already existed.' : 'Skipped {n} that someone changed after the preview.';
    if (this.#kept > 0) sentences.push(t(kept, { n: whole(this.#kept) }));
    if (same > 0) sentences.push(t('{n} had the same value.', { n: whole(same) }));
    if (leased > 0) sentences.push(t('Skipped {n} with a lease.', { n: whole(leased) }));
    if (omitted > 0) sentences.push(t('Skipped {n} of locks or indexes.', { n: whole(omitted) }));
    if (this.#unknown > 0)
      sentences.push(t('A response was lost, so {n} more may have been imported.', { n: whole(this.#unknown) }));
    if (this.#uncertain > 0)
      sentences.push(t('The next {n} may also have been written.', { n: whole(this.#uncertain) }));
    return sentences.join(' ');
  }
}
