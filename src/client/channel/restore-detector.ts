/**
 * Detects that the cluster's history was reset, because the cluster was restored from a backup or replaced.
 *
 * A response proves a reset if it has a different cluster ID, or if it is linearizable and has a lower revision than
 * the client had seen *before it sent the request*. The order of responses therefore does not matter. In other
 * responses, a lower revision may come from a lagging member, so it only triggers a check, as does each new connection.
 * The check compares a linearizable read with what the client had seen before.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { kvService, RangeRequest, type RequestOp, type ResponseHeader, TxnRequest } from '../../gen/api.js';
import { decode } from '../../wire/proto/table-codec.js';
import { EtcdError } from '../errors.js';
import { HistoryResetError } from '../history-reset-error.js';
import { isRateLimited } from '../paced-caller.js';
import { backoffMs } from './backoff.js';
import { isResultOf, LastWrite, type Write } from './last-write.js';

/** The minimum interval between checks triggered by a lagging member. */
const checkIntervalMs = 1_000;
const comparedBytesMax = 4_096;

export interface RestoreDetectorHost {
  /** Makes a call that is not held back by the restore check. */
  call<Request, Response>(method: Method<Request, Response>, request: Init<Request>): Promise<Response>;
  reset(error: HistoryResetError): void;
  /** Called when the calls that were held back may proceed. */
  unblocked(): void;
}

export interface SentCall {
  /** The values of `epoch` and `revision` when the request was sent. */
  readonly epoch: number;
  readonly seenRevision: number;
}

/** The client's view of the history, which a check compares with the cluster's. */
interface HistoryState {
  readonly revision: number;
  readonly writes: readonly Write[];
  /** The first response with the highest term. */
  readonly term: ResponseHeader | undefined;
}

export class RestoreDetector {
  /** The number of resets so far. */
  epoch = 0;
  /** The highest revision in any response since the last reset. */
  revision = 0;
  /**
   * True while calls are held back for the check, so that none runs on a restored cluster before the reset is reported.
   */
  isBlocking = false;
  readonly #host: RestoreDetectorHost;
  #clusterId = 0n;
  #termHeader: ResponseHeader | undefined = undefined;
  #lastWrite = new LastWrite();
  #stateToVerify: HistoryState | undefined = undefined;
  #isChecking = false;
  #timer: NodeJS.Timeout | undefined = undefined;

  constructor(host: RestoreDetectorHost) {
    this.#host = host;
  }

  /** Called with each response, before the caller gets it. */
  observe(call: SentCall, path: string, request: Bytes, reply: { readonly header?: ResponseHeader | undefined }): void {
    const { header } = reply;
    // Some responses of proxies have an empty header.
    if (header === undefined || header.clusterId === 0n || call.epoch !== this.epoch) return;
    const { clusterId, revision } = header;
    if (clusterId !== this.#clusterId) this.#observeCluster(header);
    else if (revision < call.seenRevision && revision > 0) {
      if (guaranteesCurrentRevision(path, request)) this.#reset(regressionText(call.seenRevision, revision), header);
      else this.#stateToVerify ??= this.#historyState();
    }
    if (revision > this.revision) this.revision = revision;
    if (header.raftTerm > (this.#termHeader?.raftTerm ?? 0)) this.#termHeader = header;
    this.#lastWrite.observe(path, request, reply, revision);
    if (this.#stateToVerify !== undefined) this.#checkSoon();
  }

  #observeCluster(header: ResponseHeader): void {
    const [before, now] = [this.#clusterId, header.clusterId];
    this.#clusterId = now;
    if (before !== 0n) this.#reset(`its id has changed from ${before.toString(16)} to ${now.toString(16)}`, header);
  }

  /** Called for each new connection. `isOnly` means that no other connection is open, as after a restore. */
  connected(isOnly: boolean): void {
    if (this.revision === 0) return;
    this.#stateToVerify ??= this.#historyState();
    this.isBlocking ||= isOnly;
    void this.#check();
  }

  #historyState(): HistoryState {
    return { revision: this.revision, writes: this.#lastWrite.writes, term: this.#termHeader };
  }

  #checkSoon(): void {
    if (this.#timer === undefined) void this.#check();
  }

  async #check(): Promise<void> {
    const seen = this.#stateToVerify;
    if (this.#isChecking || seen === undefined) return;
    const { epoch } = this;
    this.#isChecking = true;
    this.#stateToVerify = undefined;
    let isDone = true;
    try {
      const { header, difference } = await this.#compare(seen);
      if (difference !== undefined && epoch === this.epoch) this.#reset(difference, header);
    } catch {
      // Retry the check on the next connection or response.
      isDone = false;
      if (epoch === this.epoch) this.#stateToVerify = seen;
    }
    this.#isChecking = false;
    this.isBlocking = false;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (isDone) void this.#check();
    }, checkIntervalMs).unref();
    this.#host.unblocked();
  }

  async #compare({ revision, writes, term }: HistoryState) {
    const header = await this.#currentHeader(writes.at(-1));
    let difference: string | undefined;
    if (header === undefined) return { header, difference };
    if (header.revision < revision) difference = regressionText(revision, header.revision);
    // Members may be in different terms, but the term of one member never falls.
    else if (header.memberId === term?.memberId && header.raftTerm < term.raftTerm)
      difference = `its Raft term has gone back from ${term.raftTerm} to ${header.raftTerm}`;
    for (const write of writes.toReversed())
      if (difference === undefined && (await this.#hasLost(write)))
        difference = `its revision ${write.modRevision} differs from the write that this client saw`;
    return { header, difference };
  }

  async #currentHeader(write: Write | undefined): Promise<ResponseHeader | undefined> {
    try {
      // A count with a limit of 1 is exempt from quotas.
      return (await this.#call(kvService.range, { ...spanOf(write?.key ?? anyKey), countOnly: true, limit: 1 })).header;
    } catch (cause) {
      if (!isDenied(cause)) throw cause;
      // An empty nested transaction changes nothing and needs no permission, but goes through the Raft log.
      return (await this.#call(kvService.txn, { success: [{ requestTxn: {} }] })).header;
    }
  }

  async #hasLost(write: Write): Promise<boolean> {
    const { key, modRevision: revision } = write;
    // If another connection has stayed open, a restore is unlikely, so skip fetching a large value.
    const keysOnly = write.value.length === 0 || (write.value.length > comparedBytesMax && !this.isBlocking);
    try {
      const [pair] = (await this.#call(kvService.range, { key, revision, keysOnly })).kvs;
      return !isResultOf(keysOnly ? { ...write, value: noBytes } : write, pair);
    } catch (cause) {
      if (isDenied(cause)) return false;
      if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
      const [pair] = (await this.#call(kvService.range, { key, keysOnly: true })).kvs;
      return pair !== undefined && pair.modRevision < revision;
    }
  }

  /** Retries a rate-limited call. Other calls are unblocked meanwhile, so that leases do not expire. */
  async #call<Request, Response>(method: Method<Request, Response>, request: Init<Request>): Promise<Response> {
    for (let failures = 0; ; failures++) {
      try {
        return await this.#host.call(method, request);
      } catch (cause) {
        if (!isRateLimited(cause)) throw cause;
        this.isBlocking = false;
        this.#host.unblocked();
        await sleep(backoffMs(failures), undefined, { ref: false });
      }
    }
  }

  #reset(detail: string, header: ResponseHeader | undefined): void {
    const error = new HistoryResetError(detail, this.revision, header?.revision ?? 0);
    this.epoch++;
    this.revision = error.revision;
    this.#termHeader = header;
    this.#lastWrite = new LastWrite();
    this.#stateToVerify = undefined;
    this.#host.reset(error);
  }
}

const anyKey: Bytes = new Uint8Array(1);

const regressionText = (from: number, to: number) => `its revision has gone back from ${from} to ${to}`;

const isDenied = (cause: unknown) => cause instanceof EtcdError && cause.is('permissionDenied', 'userEmpty');

/**
 * Whether the response must have the current revision. A leasing proxy serves reads of single keys, and transactions of
 * such reads, from its cache: the value is current, but the header is old.
 */
function guaranteesCurrentRevision(path: string, request: Bytes): boolean {
  if (path === kvService.range.path) {
    const { serializable, rangeEnd } = decode(RangeRequest, request);
    return !serializable && rangeEnd.length > 0;
  }
  if (path !== kvService.txn.path) return path === kvService.put.path || path === kvService.deleteRange.path;
  const { compare, success, failure } = decode(TxnRequest, request);
  return hasWrite(success) && (compare.length === 0 || hasWrite(failure));
}

const hasWrite = (operations: readonly RequestOp[]): boolean =>
  operations.some(({ requestPut, requestDeleteRange }) => requestPut ?? requestDeleteRange);

/** Expresses a single key as a range, to bypass proxy caches. */
const spanOf = (key: Bytes) => ({ key, rangeEnd: concatBytes([key, anyKey]) });
