/** Connects sockets and the event loop to the `InputPacer`, which decides when their input is handled. */
import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Duplex } from 'node:stream';
import type { Account } from '../wire/transit/budget.js';
import { InputPacer } from '../wire/transit/input-pacer.js';
import { type InputSource, PacedInput, smallInputBytes } from '../wire/transit/paced-input.js';
import { type OnChunk, readChunks, readRest } from './accepted-socket.js';
import { ReadSwitch } from './read-switch.js';
import { ReceiveQueue } from './receive-queue.js';
import { isEncrypted } from './socket-info.js';
import { rawSocketOf } from './tls/tls-alert.js';
import type { Turn } from './turn.js';

const pacers = new WeakMap<Turn, InputPacer>();

/** All ports that share a turn share its time. */
export function pacerOf(turn: Turn): InputPacer {
  const known = pacers.get(turn);
  if (known !== undefined) return known;
  const serve = () => {
    pacer.serveWaiting();
    turn.settle();
  };
  const pacer = new InputPacer({
    nowMs: () => performance.now(),
    beginTurn: () => turn.begin(),
    scheduleServing: () => void setImmediate(serve),
  });
  turn.onEnd(() => pacer.endTurn());
  pacers.set(turn, pacer);
  return pacer;
}

/** Like `readChunks`, but in the connection's turn. One without an `account`, such as a peer's, never waits. */
export function readPaced(
  socket: Duplex,
  turn: Turn,
  account: Account | undefined,
  onChunk: OnChunk,
): PacedInput<Buffer> | undefined {
  if (account === undefined || !(socket instanceof Socket) || !ReadSwitch.supports(socket))
    return void readChunks(socket, onChunk);
  const input = new PacedInput(pacerOf(turn), new SocketSource(socket, onChunk), account);
  ReceiveQueue.of(rawSocketOf(socket)).reader = input;
  readChunks(socket, (chunk) => input.received(chunk));
  socket.prependListener('end', () => input.serve());
  return input;
}

/** Buffers for small reads that wait. They live long enough to reach V8's old generation, which frees them late. */
const freeBuffers: Buffer[] = [];
const freeBuffersMax = 256;

class SocketSource extends ReadSwitch implements InputSource<Buffer> {
  #borrowed: Buffer | undefined = undefined;

  constructor(
    socket: Socket,
    private readonly onChunk: OnChunk,
  ) {
    super(socket);
  }

  handle(chunk: Buffer, isLatest: boolean): void {
    const all = isLatest ? readRest(this.socket, chunk) : chunk;
    if (!this.socket.destroyed) this.onChunk(all);
    if (chunk !== this.#borrowed) return;
    this.#borrowed = undefined;
    if (freeBuffers.length < freeBuffersMax) freeBuffers.push(chunk);
  }

  retain(chunk: Buffer): Buffer {
    // TLS allocates each chunk.
    if (isEncrypted(this.socket)) return chunk;
    if (chunk.length !== smallInputBytes) return Buffer.from(chunk);
    this.#borrowed = freeBuffers.pop() ?? Buffer.alloc(smallInputBytes);
    this.#borrowed.set(chunk);
    return this.#borrowed;
  }
}
