/**
 * Posts a snapshot message to a peer, followed by the database. The database is produced piece by piece, as fast as the
 * peer takes it, while writes continue. A peer with our data format first gets the revisions as files.
 *
 * The connections get etcd's keepalive, because Node's would end them in an outage that the timeouts allow.
 */

import type { ClientRequest } from 'node:http';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { printBytes } from '../../base/go-text.js';
import { idToHex } from '../../base/ids.js';
import { checksum } from '../../disk/checksum.js';
import { saysDiskFull } from '../../disk/space/room.js';
import type { ExportedFiles } from '../../disk/transfer/exported-files.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { type SendOutcome, StallDetector, transferTickMs } from '../../member/snapshot/transfer-progress.js';
import { MessageEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Message } from '../../wire/raftpb/types.js';
import { setEtcdKeepalive } from '../tcp-keepalive.js';
import { dialErrorText } from '../tls/tls-errors.js';
import { Ticker } from '../wake-ups.js';
import { gather, type HttpAnswer, headerOf, type PeerHttp } from './peer-http.js';
import { checksumTrailer, type PeerSetup, requestHeaders } from './peer-setup.js';
import type { PeerStatus } from './peer-status.js';
import type { PeerAddress, UrlPicker } from './peer-url.js';
import { postRefusal } from './refusals.js';
import { type FileLink, filePaths, sendFiles, tokenHeader } from './snapshot-files.js';

/** The number of bytes to produce and write at a time. */
const pieceBytes = 256 * 1024;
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
    if (!this.#status.snapshotAttempts.lackedRoomForFiles) this.#picker.unreachable(address);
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
  /** Cancels each request for files that has no answer yet. */
  readonly #unanswered = new Set<() => void>();
  readonly #stall = new StallDetector();
  readonly #ticker = new Ticker(transferTickMs, () => this.#tick());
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
      status.features.includes('format-4') && !status.snapshotAttempts.lackedRoomForFiles
        ? setup.events.exportFiles?.()
        : undefined;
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

  #tick(): void {
    const { readMs, writeMs } = this.#setup.timeouts;
    const { writableEnded = false, writableNeedDrain = false } = this.#request ?? {};
    const waitsForPeer = this.#unanswered.size > 0 || writableNeedDrain || writableEnded;
    const timeoutMs = this.#status.snapshotAttempts.timeoutMs(
      Math.max(readMs, writeMs),
      writableEnded ? this.totalBytes : 0,
    );
    if (!waitsForPeer) this.#stall.progressed();
    else if (this.#stall.tick(timeoutMs)) this.end('i/o timeout', 'stalled');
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
        timeoutMs: 0,
        onSocket: setEtcdKeepalive,
      } as const;
      const answer = await new Promise<HttpAnswer>((resolve) => {
        const cancel = http.ask(address, ask, (answered) => {
          this.#unanswered.delete(cancel);
          this.#stall.progressed();
          resolve(answered);
        });
        this.#unanswered.add(cancel);
      });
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
    const request = http.open(address, { method: 'POST', path, headers, onSocket: setEtcdKeepalive }, (message) => {
      gather(message, answerBytesMax, (answer) => {
        if (!answer.ok) return this.end(answer.why);
        const { status, statusText, body } = answer;
        const clusterId = headerOf(answer.headers, 'x-etcd-cluster-id');
        const said = { url: address.url + path, status, statusText, clusterId, body: text(body) };
        this.end(postRefusal(this.#setup, this.#status.id, said), outcomeOf(status === 204 ? undefined : said.body));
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
    const goOn = () => this.#pace(piece.length).then(() => this.#pump(request));
    if (request.write(piece)) void goOn();
    else request.once('drain', goOn);
  }

  #endBody(request: ClientRequest): void {
    request.addTrailers({ [checksumTrailer]: this.#checksum.toString(16) });
    request.end();
  }

  /** Reports the end once, and in a later turn, so that `send` has returned by then. */
  end(failed: string | undefined, outcome = outcomeOf(failed)): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#ticker.stop();
    for (const cancel of this.#unanswered) cancel();
    this.#request?.destroy();
    this.#files?.close();
    this.#status.snapshotAttempts.ended(outcome, this.#files !== undefined);
    setImmediate(this.#over, failed);
  }
}

export function outcomeOf(error: string | undefined): SendOutcome {
  if (error === undefined) return 'arrived';
  return saysDiskFull(error) ? 'noRoom' : 'failed';
}
