/**
 * Tracks the most recent put that the client has seen in any response, and any later deletion, to detect a restore.
 *
 * A restore that lost any write the client has seen also lost one of these. Reading them back therefore detects the
 * restore, even after the cluster's revision has passed the old one. The deletion alone would not do, because a backup
 * that predates its key lacks that key too.
 */
import { type Bytes, equalBytes, noBytes } from '../../base/bytes.js';
import {
  type Event,
  type KeyValue,
  kvService,
  PutRequest,
  type RangeResponse,
  TxnRequest,
  type TxnResponse,
  type WatchResponse,
  watchService,
} from '../../gen/api.js';
import { decode } from '../../wire/proto/table-codec.js';

/** A change to a key. As in a watch event, version 0 means a deletion. `value` is empty if it was not recorded. */
export type Write = Pick<KeyValue, 'key' | 'value' | 'modRevision' | 'version'>;

/** The longest value that is recorded. Copying longer ones would slow reads down. */
const copiedBytesMax = 64;

export class LastWrite {
  #revision = 0;
  #write: Write | undefined = undefined;
  #deletion: Write | undefined = undefined;
  /** The encoded write request. It is decoded lazily, because it is rarely needed. */
  #request: Bytes = noBytes;
  /** The branch that ran, if the request was a transaction. */
  #branch: 'success' | 'failure' | undefined = undefined;

  /** Records the newest write in a response. `revision` is the response header's revision. */
  observe(path: string, request: Bytes, response: object, revision: number): void {
    if (revision <= this.#revision) return;
    if (path === kvService.put.path) this.#recordWrite(revision, request, undefined);
    else if (path === kvService.range.path) this.#recordRange(response as RangeResponse);
    else if (path === kvService.txn.path) this.#recordTxn(revision, request, response as TxnResponse);
    else if (path === watchService.watch.path) this.#recordEvents((response as WatchResponse).events);
  }

  #recordEvents(events: readonly Event[]): void {
    this.#recordPair(lastPutOf(events));
    const last = events.at(-1)?.kv;
    if (last?.version !== 0 || last.modRevision <= (this.#deletion?.modRevision ?? 0)) return;
    this.#deletion = { key: last.key.slice(), value: noBytes, modRevision: last.modRevision, version: 0 };
  }

  #recordWrite(revision: number, request: Bytes, branch: 'success' | 'failure' | undefined): void {
    this.#revision = revision;
    this.#write = undefined;
    this.#request = request;
    this.#branch = branch;
  }

  #recordRange({ kvs }: RangeResponse): void {
    let latest = kvs[0];
    for (const pair of kvs) if (pair.modRevision > (latest?.modRevision ?? 0)) latest = pair;
    this.#recordPair(latest);
  }

  #recordTxn(revision: number, request: Bytes, { responses, succeeded }: TxnResponse): void {
    for (const { responsePut, responseRange } of responses) {
      if (responsePut !== undefined) return this.#recordWrite(revision, request, succeeded ? 'success' : 'failure');
      if (responseRange !== undefined) this.#recordRange(responseRange);
    }
  }

  /** Records a copy of `pair`, because the application may overwrite its bytes, and the response may be large. */
  #recordPair(pair: KeyValue | undefined): void {
    if (pair === undefined || pair.modRevision <= this.#revision) return;
    const { key, value, modRevision, version } = pair;
    this.#revision = modRevision;
    this.#request = noBytes;
    this.#write = {
      key: key.slice(),
      value: value.length > copiedBytesMax ? noBytes : value.slice(),
      modRevision,
      version,
    };
  }

  /** The writes to read back, oldest first. */
  get writes(): Write[] {
    const deletion = this.#deletion && this.#deletion.modRevision >= this.#revision ? this.#deletion : undefined;
    return [this.#put, deletion].filter((write) => write !== undefined);
  }

  get #put(): Write | undefined {
    if (this.#revision === 0 || this.#write !== undefined) return this.#write;
    const put =
      this.#branch === undefined
        ? decode(PutRequest, this.#request)
        : decode(TxnRequest, this.#request)[this.#branch].findLast(({ requestPut }) => requestPut)?.requestPut;
    return put && { key: put.key, value: put.value, modRevision: this.#revision, version: 1 };
  }
}

/** Returns the last put that can be read back, which excludes one whose own revision deletes the key again. */
export function lastPutOf(events: readonly Event[]): KeyValue | undefined {
  const isUndone = ({ key, modRevision }: KeyValue, at: number) =>
    events.some(({ kv }, later) => later > at && kv?.modRevision === modRevision && equalBytes(kv.key, key));
  return events.findLast(({ kv }, at) => kv !== undefined && kv.version > 0 && !isUndone(kv, at))?.kv;
}

/** Whether `pair`, read at the revision of `write`, matches that write. */
export function isResultOf(write: Write, pair: KeyValue | undefined): boolean {
  if (write.version === 0) return pair === undefined;
  return pair?.modRevision === write.modRevision && (write.value.length === 0 || equalBytes(write.value, pair.value));
}
