/**
 * Both sides of a snapshot that is sent as files. All requests are posts below `/raft/snapshot/`:
 *
 *     files      the lengths of the files, as JSON  ->  a token, and how much of each file the receiver has
 *     chunk      a chunk with its CRC-32C; or only its length and SHA-256  ->  whether the receiver has it now
 *     records    like `/raft/snapshot`, with a database that lacks the revisions
 */
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { checksum } from '../../disk/checksum.js';
import { chunkBytes, releaseChunkBuffer, takeChunkBuffer } from '../../disk/snapshot/chunk-buffers.js';
import type { Chunk, ExportedFiles } from '../../disk/snapshot/exported-files.js';
import { type FileLengths, type FileReceiver, hashOfChunk } from '../../disk/snapshot/incoming-files.js';
import type { Exchange, Receiver } from '../../http/exchange.js';
import { errorResponse, jsonResponse } from '../../http/message.js';
import { PostedMessage } from './posted-message.js';

export const fileEndpoints = {
  list: '/raft/snapshot/files',
  chunk: '/raft/snapshot/chunk',
  records: '/raft/snapshot/records',
};
export const tokenHeader = 'x-quorate-transfer';
const chunkHeader = 'x-quorate-chunk';
const inFlightMax = 4;

/** Serves a `files` or `chunk` request. Calls `onHandled` just before responding. */
export function receiveFiles(exchange: Exchange, files: FileReceiver, onHandled?: (error?: string) => void): Receiver {
  const { path, headers } = exchange.head;
  const handle = async (body: Bytes) => {
    if (path === fileEndpoints.list) return files.begin(JSON.parse(text(body)));
    const [name = '', offset, length, sum = ''] = (headers[chunkHeader] ?? '').split(' ');
    const position = { token: headers[tokenHeader] ?? '', name, offset: Number(offset) };
    if (body.length === 0) return files.has(position, Number(length), sum);
    if (sum !== checksumOf(body)) throw new Error('a chunk does not match its checksum');
    await files.write(position, body);
    return true;
  };
  const reject = (reason: string) => {
    onHandled?.(reason);
    exchange.respond(errorResponse(500, reason, { Connection: 'close' }));
  };
  const buffer = takeChunkBuffer(chunkBytes);
  const respond = (result: unknown) => {
    releaseChunkBuffer(buffer);
    onHandled?.();
    exchange.respond(jsonResponse(JSON.stringify(result)));
  };
  const read = (body: Bytes) => handle(body).then(respond, (cause) => reject(errorText(cause)));
  return new PostedMessage({ read, failed: reject }, buffer);
}

const checksumOf = (bytes: Bytes): string => checksum(bytes, 0, bytes.length, 0).toString(16);

export interface FileTransport {
  /** Resolves to the body of a successful response. */
  post(path: string, headers: Record<string, string>, body: Bytes | undefined): Promise<Bytes>;
  /** Resolves when the rate limit allows sending this many bytes. */
  pace(bytes: number): Promise<void>;
}

/** Sends the chunks that the receiver lacks. Resolves to the transfer token once it has all files on disk. */
export async function sendFiles(files: ExportedFiles, { post, pace }: FileTransport): Promise<string> {
  const response = await post(fileEndpoints.list, {}, utf8(JSON.stringify(files.lengths)));
  const { token, present }: { token: string; present: FileLengths } = JSON.parse(text(response));
  const send = async ({ name, offset, bytes }: Chunk) => {
    const offer = async (sum: string, body?: Bytes) => {
      const headers = { [tokenHeader]: token, [chunkHeader]: [name, offset, bytes.length, sum].join(' ') };
      return text(await post(fileEndpoints.chunk, headers, body)).trim() === 'true';
    };
    if (offset + bytes.length <= (present[name] ?? 0) && (await offer(hashOfChunk(bytes)))) return;
    await pace(bytes.length);
    if (!(await offer(checksumOf(bytes), bytes))) throw new Error('the peer did not confirm a chunk');
  };
  // The parallel senders share one generator, so a failure in one stops them all.
  const chunks = files.chunks();
  const worker = async () => {
    for await (const chunk of chunks) {
      await send(chunk);
      releaseChunkBuffer(chunk.bytes);
    }
  };
  await Promise.all(Array.from({ length: inFlightMax }, worker));
  return token;
}
