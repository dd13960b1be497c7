/** Sends a snapshot over a link: first the value files, if there are any, and then the database. */
import { type Bytes, concatBytes, noBytes, text } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { ExportedFiles } from '../../disk/transfer/exported-files.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { type FileLink, receiveFiles, sendFiles } from '../../net/peers/snapshot-files.js';
import { writeUint64 } from '../../wire/peer/message-stream.js';
import { SnapshotPostReader } from '../../wire/peer/snapshot-post.js';
import { Writer } from '../../wire/proto/writer.js';
import { messageSize, writeMessage } from '../../wire/raftpb/codec.js';
import type { Message } from '../../wire/raftpb/types.js';
import { answerPeer } from '../machine/peer-process.js';
import type { Link } from './network.js';

/** How much of a database is read, and how much is planned, in one step. */
const pieceBytes = 16 << 10;
const planBytes = 64 << 10;
const answerWithinMs = 10_000;

interface OutgoingSnapshot {
  readonly message: Message;
  readonly dump: DatabaseDump;
  readonly files: ExportedFiles | undefined;
}

/** The dump is read piece by piece, and the receiver uses the database only once it is complete. */
export function sendSnapshotOver(
  link: Link,
  { message, dump, files }: OutgoingSnapshot,
  done: (arrived: boolean) => void,
): void {
  const { from, to, network } = link;
  const { schedule, random } = network;
  const [fromLife, toLife] = [from.life, to.life];
  const reader = new SnapshotPostReader();
  const pieces: Bytes[] = [];
  let open = true;
  const inSender = (ms: number, act: () => void) =>
    schedule.after(ms, () => from.life === fromLife && from.deliver(() => open && act()));
  const isBroken = () => link.blocked || link.lost || to.life !== toLife || toLife === 0;
  const end = (arrived: boolean) => {
    open = false;
    files?.close();
    dump.close();
    schedule.after(0, () => from.life === fromLife && from.deliver(() => done(arrived)));
  };
  const post: FileLink['post'] = (path, headers, body = noBytes) =>
    new Promise((resolve, reject) => {
      const fail = () => reject(new Error('the request has failed'));
      inSender(answerWithinMs, fail);
      inSender(link.latencyMs(), () => {
        if (isBroken()) return fail();
        schedule.after(0, () =>
          to.deliver((host) => {
            const intake = host.receiveFiles();
            if (intake === undefined) return inSender(link.latencyMs(), fail);
            const request = { method: 'POST', path, headers, body, timeoutMs: answerWithinMs } as const;
            answerPeer(
              (exchange) => receiveFiles(exchange, intake),
              request,
              (answer) =>
                inSender(link.latencyMs(), () =>
                  answer.status === 200 ? resolve(answer.body) : reject(new Error(text(answer.body))),
                ),
            );
          }),
        );
      });
    });
  const plan = () => {
    if (isBroken()) return end(false);
    if (!dump.plan(planBytes)) return inSender(link.latencyMs(), plan);
    if (files === undefined) return send(headOf(message), undefined);
    sendFiles(files, { post, pace: async () => {} }).then(
      (token) =>
        inSender(0, () => {
          files.close();
          send(headOf(message), token);
        }),
      () => inSender(0, () => end(false)),
    );
  };
  const send = (piece: Bytes | undefined, transfer: string | undefined): void => {
    if (isBroken()) return end(false);
    if (piece !== undefined) {
      for (const part of cut(piece.slice(), random)) pieces.push(reader.add(part));
      return inSender(link.latencyMs(), () => send(dump.next(1 + random.below(pieceBytes)), transfer));
    }
    const [arrived] = reader.message === undefined ? [] : link.tampered(reader.message);
    if (arrived === undefined) return end(false);
    // A missing response counts as a failure.
    inSender(answerWithinMs, () => end(false));
    const posted = { message: arrived, database: concatBytes(pieces), transfer };
    to.deliver((host) => host.receivedSnapshot(posted, (isKept) => inSender(link.latencyMs(), () => end(isKept))));
  };
  if (files !== undefined) dump.omitRevisions();
  dump.whenLost(() => open && end(false));
  inSender(link.latencyMs(), plan);
}

function headOf(message: Message): Uint8Array {
  const size = messageSize(message);
  const writer = new Writer(size + 8);
  writeUint64(writer, size);
  writeMessage(writer, message);
  return writer.copy();
}

function* cut(bytes: Uint8Array, random: Random): Iterable<Uint8Array> {
  const at = random.below(bytes.length + 1);
  if (at > 0) yield bytes.subarray(0, at);
  if (at < bytes.length) yield bytes.subarray(at);
}
