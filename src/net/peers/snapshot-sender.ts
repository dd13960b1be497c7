/**
 * Posts a snapshot message to a peer, followed by the database. The database is produced piece by piece, as fast as the
 * peer takes it, while writes continue. A peer with our data format first gets the revisions as files.
 *
 * Connections use etcd's TCP keepalive settings, because Node's defaults would drop them before our timeouts expire.
 */

import type { ClientRequest } from 'node:http';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import { printBytes } from '../../base/text/go-text.js';
import { checksum } from '../../disk/checksum.js';
import type { ExportedFiles } from '../../disk/snapshot/exported-files.js';
import { isDiskFullText } from '../../disk/space/disk-reserve.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { type SendOutcome, StallDetector, transferTickMs } from '../../member/snapshot/transfer-progress.js';
import { MessageEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Message } from '../../wire/raftpb/types.js';
import { setEtcdKeepalive } from '../tcp-keepalive.js';
import { dialErrorText } from '../tls/tls-errors.js';
import { Ticker } from '../wake-ups.js';
import { checkPostResponse } from './error-responses.js';
import { checksumTrailer, type PeerDeps, requestHeaders } from './peer-deps.js';
import { type HttpResult, headerOf, type PeerHttp, readResponse } from './peer-http.js';
import type { PeerStatus } from './peer-status.js';
import type { PeerAddress, UrlPicker } from './peer-url.js';
import { type FileTransport, fileEndpoints, sendFiles, tokenHeader } from './snapshot-files.js';

/** The number of bytes to produce and write at a time. */
const pieceBytes = 256 * 1024;
const responseBytesMax = 64 * 1024;
export const lostLeadershipText = 'this member no longer leads';

export class SnapshotSender {
  readonly #deps: PeerDeps;
  readonly #status: PeerStatus;
  readonly #picker: UrlPicker;
  readonly #http: PeerHttp;
  readonly #transfers = new Set<Transfer>();

  constructor(deps: PeerDeps, status: PeerStatus, picker: UrlPicker, http: PeerHttp) {
    this.#deps = deps;
    this.#status = status;
    this.#picker = picker;
    this.#http = http;
  }

  /** Starts a transfer. When it ends, closes `dump` and calls `done`, always asynchronously. */
  send(message: Message, dump: DatabaseDump, done: (arrived: boolean) => void): void {
    const { counters } = this.#status;
    const address = this.#picker.pick();
    const startedMs = performance.now();
    counters.snapshotsSending++;
    const transfer = new Transfer(this.#deps, this.#status, message, dump, (error) => {
      this.#transfers.delete(transfer);
      dump.close();
      counters.snapshotsSending--;
      if (error === undefined) this.#onSuccess(transfer, (performance.now() - startedMs) / 1000);
      else this.#onFailure(transfer, error, address);
      done(error === undefined);
      this.#deps.turn.begin();
    });
    this.#transfers.add(transfer);
    transfer.start(this.#http, address);
  }

  stop(reason = 'stopped'): void {
    for (const transfer of this.#transfers) transfer.end(reason);
  }

  #onSuccess(transfer: Transfer, seconds: number): void {
    const { counters } = this.#status;
    this.#status.activate();
    this.#deps.log.info('sent database snapshot', transfer.logFields());
    counters.sentBytes += transfer.totalBytes;
    counters.snapshotsSent++;
    counters.snapshotSendSeconds.observe(seconds);
  }

  #onFailure(transfer: Transfer, error: string, address: PeerAddress | undefined): void {
    const { counters, id } = this.#status;
    this.#deps.log.warn('failed to send database snapshot', { ...transfer.logFields(), error });
    counters.snapshotSendErrors++;
    if (error === lostLeadershipText) return;
    // If the files did not fit, keep this URL for the retry as a database. Rotating could always pick a dead URL.
    if (!this.#status.snapshotAttempts.filesDidNotFit) this.#picker.reportUnreachable(address);
    this.#status.deactivate('sendMsgSnap', 'post', error);
    this.#deps.events.unreachable(id);
    counters.sendFailures++;
  }
}

class Transfer {
  readonly #deps: PeerDeps;
  readonly #status: PeerStatus;
  readonly #message: Message;
  readonly #dump: DatabaseDump;
  readonly #onEnd: (error: string | undefined) => void;
  readonly #head = new Writer(64 * 1024);
  readonly #files: ExportedFiles | undefined;
  #fileBytes = 0;
  /** When the rate limit allows the next bytes. */
  #nextSendMs = 0;
  #request: ClientRequest | undefined;
  /** The cancel function of each pending file request. */
  readonly #pendingRequests = new Set<() => void>();
  readonly #stall = new StallDetector();
  readonly #ticker = new Ticker(transferTickMs, () => this.#tick());
  #isSizeKnown = false;
  #checksum = 0;
  #ended = false;

  constructor(
    deps: PeerDeps,
    status: PeerStatus,
    message: Message,
    dump: DatabaseDump,
    onEnd: (error: string | undefined) => void,
  ) {
    this.#deps = deps;
    this.#status = status;
    this.#message = message;
    this.#dump = dump;
    this.#onEnd = onEnd;
    // Export the files in the same turn as the dump was opened, so that both show the same state.
    this.#files =
      status.features.includes('format-5') && !status.snapshotAttempts.filesDidNotFit
        ? deps.events.exportFiles?.()
        : undefined;
    if (this.#files !== undefined) dump.omitRevisions();
    new MessageEncoder().write(this.#head, message);
  }

  /** The size of the entire transfer, or 0 until it is known. */
  get totalBytes(): number {
    return this.#isSizeKnown ? this.#head.at + this.#dump.sizeBytes + this.#fileBytes : 0;
  }

  logFields() {
    return {
      'snapshot-index': this.#message.snapshot?.metadata.index,
      'remote-peer-id': idToHex(this.#status.id),
      bytes: this.totalBytes,
      size: printBytes(this.totalBytes),
    };
  }

  start(http: PeerHttp, address: PeerAddress | undefined): void {
    this.#dump.onAborted(() => this.end('the snapshot was aborted to free disk space'));
    if (address === undefined) return this.end('the peer has no known URL');
    const plan = () => {
      if (this.#ended) return;
      this.#isSizeKnown = this.#dump.plan(pieceBytes);
      if (!this.#isSizeKnown) setImmediate(plan);
      else if (this.#files === undefined) this.#open(http, address);
      else this.#sendFiles(this.#files, http, address).catch((cause) => this.end(errorText(cause)));
    };
    setImmediate(plan);
  }

  #tick(): void {
    const { readMs, writeMs } = this.#deps.timeouts;
    const { writableEnded = false, writableNeedDrain = false } = this.#request ?? {};
    const waitsForPeer = this.#pendingRequests.size > 0 || writableNeedDrain || writableEnded;
    const timeoutMs = this.#status.snapshotAttempts.timeoutMs(
      Math.max(readMs, writeMs),
      writableEnded ? this.totalBytes : 0,
    );
    if (!waitsForPeer) this.#stall.progressed();
    else if (this.#stall.tick(timeoutMs)) this.end('i/o timeout', 'stalled');
  }

  async #sendFiles(files: ExportedFiles, http: PeerHttp, address: PeerAddress): Promise<void> {
    const bytes = Object.values(files.lengths).reduce((sum, length) => sum + length);
    this.#deps.log.info('sending value files', { ...this.logFields(), bytes, size: printBytes(bytes) });
    const post: FileTransport['post'] = async (path, extraHeaders, body) => {
      if (this.#ended) throw new Error('stopped');
      const request = {
        method: 'POST',
        path,
        headers: { ...requestHeaders(this.#deps, this.#status.id), ...extraHeaders },
        body,
        timeoutMs: 0,
        onSocket: setEtcdKeepalive,
      } as const;
      const result = await new Promise<HttpResult>((resolve) => {
        const cancel = http.request(address, request, (response) => {
          this.#pendingRequests.delete(cancel);
          this.#stall.progressed();
          resolve(response);
        });
        this.#pendingRequests.add(cancel);
      });
      if (!result.ok || result.status !== 200) throw new Error(result.ok ? text(result.body).trim() : result.reason);
      this.#fileBytes += body?.length ?? 0;
      return result.body;
    };
    const token = await sendFiles(files, { post, pace: (bytes) => this.#pace(bytes) });
    files.close();
    if (!this.#ended) this.#open(http, address, token);
  }

  /** Resolves in a later turn, when the rate limit allows these bytes. */
  #pace(bytes: number): Promise<void> {
    const rate = this.#deps.snapshotBytesPerSecond;
    if (rate === undefined) return nextTurn();
    const nowMs = performance.now();
    const waitMs = Math.max(0, this.#nextSendMs - nowMs);
    this.#nextSendMs = nowMs + waitMs + (1000 * bytes) / rate;
    return sleep(waitMs);
  }

  #open(http: PeerHttp, address: PeerAddress, token?: string): void {
    const path = token === undefined ? '/raft/snapshot' : fileEndpoints.records;
    this.#deps.log.info('sending database snapshot', this.logFields());
    const headers = {
      'Content-Type': 'application/octet-stream',
      Trailer: checksumTrailer,
      ...requestHeaders(this.#deps, this.#status.id),
      ...(token !== undefined && { [tokenHeader]: token }),
    };
    const request = http.open(address, { method: 'POST', path, headers, onSocket: setEtcdKeepalive }, (message) => {
      readResponse(message, responseBytesMax, (result) => {
        if (!result.ok) return this.end(result.reason);
        const { status, statusText, body } = result;
        const clusterId = headerOf(result.headers, 'x-etcd-cluster-id');
        const response = { url: address.url + path, status, statusText, clusterId, body: text(body) };
        this.end(
          checkPostResponse(this.#deps, this.#status.id, response),
          outcomeOf(status === 204 ? undefined : response.body),
        );
      });
    });
    this.#request = request;
    request.on('error', (error) => this.end(dialErrorText(error)));
    const head = this.#head.bytes.subarray(0, this.#head.at);
    this.#checksum = checksum(head, 0, head.length, 0);
    request.write(head);
    this.#pump(request);
  }

  /** Writes one piece per turn for as long as the peer keeps reading. */
  #pump(request: ClientRequest): void {
    if (this.#ended || request.writableEnded) return;
    this.#stall.progressed();
    const piece = this.#dump.next(pieceBytes);
    if (piece === undefined) return this.#endBody(request);
    this.#checksum = checksum(piece, 0, piece.length, this.#checksum);
    const proceed = () => this.#pace(piece.length).then(() => this.#pump(request));
    if (request.write(piece)) void proceed();
    else request.once('drain', proceed);
  }

  #endBody(request: ClientRequest): void {
    request.addTrailers({ [checksumTrailer]: this.#checksum.toString(16) });
    request.end();
  }

  /** Ends the transfer. Idempotent. `onEnd` runs asynchronously, so that `send` has returned by then. */
  end(error: string | undefined, outcome = outcomeOf(error)): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#ticker.stop();
    for (const cancel of this.#pendingRequests) cancel();
    this.#request?.destroy();
    this.#files?.close();
    this.#status.snapshotAttempts.recordOutcome(outcome, this.#files !== undefined);
    setImmediate(this.#onEnd, error);
  }
}

export function outcomeOf(error: string | undefined): SendOutcome {
  if (error === undefined) return 'arrived';
  return isDiskFullText(error) ? 'noSpace' : 'failed';
}
