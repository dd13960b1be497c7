/**
 * Posts a snapshot message to a peer, followed by the database. The database is produced piece by piece, as fast as the
 * peer takes it, while writes continue. A peer with our data format first gets the revisions as files.
 */

import type { ClientRequest } from 'node:http';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { printBytes } from '../../base/go-text.js';
import { idToHex } from '../../base/ids.js';
import { checksum } from '../../disk/checksum.js';
import type { ExportedFiles } from '../../disk/transfer/exported-files.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { MessageEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Message } from '../../wire/raftpb/types.js';
import { dialErrorText } from '../tls/tls-errors.js';
import { gather, type HttpAnswer, headerOf, type PeerHttp } from './peer-http.js';
import { checksumTrailer, type PeerSetup, requestHeaders } from './peer-setup.js';
import type { PeerStatus } from './peer-status.js';
import type { PeerAddress, UrlPicker } from './peer-url.js';
import { postRefusal } from './refusals.js';
import { type FileLink, filePaths, sendFiles, tokenHeader } from './snapshot-files.js';

/** The number of bytes to produce and write at a time. */
const pieceBytes = 256 * 1024;
/**
 * The timeout for a peer that stops reading. Once it has everything, it gets `savingMs` to answer, because it may have
 * to sync and check gigabytes first.
 */
const stalledMs = 60_000;
const savingMs = 10 * 60_000;
const answerBytesMax = 64 * 1024;
export const canceled = 'this member no longer leads';

export class SnapshotSender {
  readonly #setup: PeerSetup;
  readonly #status: PeerStatus;
  readonly #picker: UrlPicker;
  readonly #http: PeerHttp;
  readonly #sending = new Set<Sending>();

  constructor(setup: PeerSetup, status: PeerStatus, picker: UrlPicker, http: PeerHttp) {
    this.#setup = setup;
    this.#status = status;
    this.#picker = picker;
    this.#http = http;
  }

  /** Closes `dump` at the end, and calls `done` in a later turn. */
  send(message: Message, dump: DatabaseDump, done: (arrived: boolean) => void): void {
    const { count } = this.#status;
    const address = this.#picker.pick();
    const beganMs = performance.now();
    count.snapshotsSending++;
    const sending = new Sending(this.#setup, this.#status, message, dump, (failed) => {
      this.#sending.delete(sending);
      dump.close();
      count.snapshotsSending--;
      if (failed === undefined) this.#arrived(sending, (performance.now() - beganMs) / 1000);
      else this.#failed(sending, failed, address);
      done(failed === undefined);
      this.#setup.turn.begin();
    });
    this.#sending.add(sending);
    sending.begin(this.#http, address);
  }

  stop(why = 'stopped'): void {
    for (const sending of this.#sending) sending.end(why);
  }

  #arrived(sending: Sending, seconds: number): void {
    const { count } = this.#status;
    this.#status.activate();
    this.#setup.log.info('sent database snapshot', sending.fields());
    count.sentBytes += sending.totalBytes;
    count.snapshotsSent++;
    count.snapshotSendSeconds.observe(seconds);
  }

  #failed(sending: Sending, error: string, address: PeerAddress | undefined): void {
    const { count, id } = this.#status;
    this.#setup.log.warn('failed to send database snapshot', { ...sending.fields(), error });
    count.snapshotsUnsent++;
    if (error === canceled) return;
    // The other format must go to the URL that has answered. With two URLs, it would always go to the other one.
    if (!this.#status.lackedRoomForFiles) this.#picker.unreachable(address);
    this.#status.deactivate('sendMsgSnap', 'post', error);
    this.#setup.events.unreachable(id);
    count.sendFailures++;
  }
}

class Sending {
  readonly #setup: PeerSetup;
  readonly #status: PeerStatus;
  readonly #message: Message;
  readonly #dump: DatabaseDump;
  readonly #over: (failed: string | undefined) => void;
  readonly #head = new Writer(64 * 1024);
  readonly #files: ExportedFiles | undefined;
  #fileBytes = 0;
  /** When the rate limit allows the next bytes. */
  #dueMs = 0;
  #request: ClientRequest | undefined;
  #planned = false;
  #checksum = 0;
  #ended = false;

  constructor(
    setup: PeerSetup,
    status: PeerStatus,
    message: Message,
    dump: DatabaseDump,
    over: (failed: string | undefined) => void,
  ) {
    this.#setup = setup;
    this.#status = status;
    this.#message = message;
    this.#dump = dump;
    this.#over = over;
    // Export the files in the same turn as the dump was opened, so that both show the same state.
    this.#files =
      status.features.includes('format-4') && !status.lackedRoomForFiles ? setup.events.exportFiles?.() : undefined;
    if (this.#files !== undefined) dump.omitRevisions();
    new MessageEncoder().write(this.#head, message);
  }

  /** 0 until the size is known. */
  get totalBytes(): number {
    return this.#planned ? this.#head.at + this.#dump.sizeBytes + this.#fileBytes : 0;
  }

  fields() {
    return {
      'snapshot-index': this.#message.snapshot?.metadata.index,
      'remote-peer-id': idToHex(this.#status.id),
      bytes: this.totalBytes,
      size: printBytes(this.totalBytes),
    };
  }

  begin(http: PeerHttp, address: PeerAddress | undefined): void {
    this.#dump.whenLost(() => this.end('the snapshot was aborted to free disk space'));
    if (address === undefined) return this.end('the peer has no known URL');
    const plan = () => {
      if (this.#ended) return;
      this.#planned = this.#dump.plan(pieceBytes);
      if (!this.#planned) setImmediate(plan);
      else if (this.#files === undefined) this.#open(http, address);
      else this.#sendFiles(this.#files, http, address).catch((cause) => this.end(faultText(cause)));
    };
    setImmediate(plan);
  }

  async #sendFiles(files: ExportedFiles, http: PeerHttp, address: PeerAddress): Promise<void> {
    const bytes = Object.values(files.lengths).reduce((sum, length) => sum + length);
    this.#setup.log.info('sending value files', { ...this.fields(), bytes, size: printBytes(bytes) });
    const post: FileLink['post'] = async (path, own, body) => {
      if (this.#ended) throw new Error('stopped');
      const ask = {
        method: 'POST',
        path,
        headers: { ...requestHeaders(this.#setup), ...own },
        body,
        timeoutMs: 2 * stalledMs,
      } as const;
      const answer = await new Promise<HttpAnswer>((resolve) => http.ask(address, ask, resolve));
      if (!answer.ok || answer.status !== 200) throw new Error(answer.ok ? text(answer.body).trim() : answer.why);
      this.#fileBytes += body?.length ?? 0;
      return answer.body;
    };
    const token = await sendFiles(files, { post, pace: (bytes) => this.#pace(bytes) });
    files.close();
    if (!this.#ended) this.#open(http, address, token);
  }

  /** Resolves in a later turn, when the rate limit allows these bytes. */
  #pace(bytes: number): Promise<void> {
    const rate = this.#setup.snapshotBytesPerSecond;
    if (rate === undefined) return nextTurn();
    const nowMs = performance.now();
    const waitMs = Math.max(0, this.#dueMs - nowMs);
    this.#dueMs = nowMs + waitMs + (1000 * bytes) / rate;
    return sleep(waitMs);
  }

  #open(http: PeerHttp, address: PeerAddress, token?: string): void {
    const path = token === undefined ? '/raft/snapshot' : filePaths.records;
    this.#setup.log.info('sending database snapshot', this.fields());
    const headers = {
      'Content-Type': 'application/octet-stream',
      Trailer: checksumTrailer,
      ...requestHeaders(this.#setup),
      ...(token !== undefined && { [tokenHeader]: token }),
    };
    const request = http.open(address, { method: 'POST', path, headers }, (message) => {
      gather(message, answerBytesMax, (answer) => {
        if (!answer.ok) return this.end(answer.why);
        const { status, statusText, body } = answer;
        const clusterId = headerOf(answer.headers, 'x-etcd-cluster-id');
        const said = { url: address.url + path, status, statusText, clusterId, body: text(body) };
        this.end(postRefusal(this.#setup, this.#status.id, said));
      });
    });
    this.#request = request;
    request.on('error', (error) => this.end(dialErrorText(error)));
    request.setTimeout(stalledMs, () => this.end('i/o timeout'));
    const head = this.#head.bytes.subarray(0, this.#head.at);
    this.#checksum = checksum(head, 0, head.length, 0);
    request.write(head);
    this.#pump(request);
  }

  /** Writes one piece per turn for as long as the peer keeps reading. */
  #pump(request: ClientRequest): void {
    if (this.#ended || request.writableEnded) return;
    const piece = this.#dump.next(pieceBytes);
    if (piece === undefined) return this.#endBody(request);
    this.#checksum = checksum(piece, 0, piece.length, this.#checksum);
    const goOn = () => this.#pace(piece.length).then(() => this.#pump(request));
    if (request.write(piece)) void goOn();
    else request.once('drain', goOn);
  }

  /** Ends the body. The longer timeout applies from here on. */
  #endBody(request: ClientRequest): void {
    request.addTrailers({ [checksumTrailer]: this.#checksum.toString(16) });
    request.end();
    request.setTimeout(savingMs);
  }

  /** Reports the end once, and in a later turn, so that `send` has returned by then. */
  end(failed: string | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#request?.destroy();
    this.#files?.close();
    this.#status.lackedRoomForFiles = this.#files !== undefined && failed?.includes('no space left') === true;
    setImmediate(this.#over, failed);
  }
}
