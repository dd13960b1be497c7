/**
 * One connection of an attacker. It sends a flood's batches as fast as the socket accepts them, and records the
 * server's reaction.
 */
import { readSync } from 'node:fs';
import { connect } from 'node:net';
import { readFrames } from '../../../../dist/wire/fixtures/raw-frames.js';
import { HpackDecoder } from '../../../../dist/wire/http2/hpack-decoder.js';
import { frameType } from '../../../../dist/wire/http2/protocol.js';

/** No flood needs more batches to be detected. */
const batchesMax = 4_000;

export class AttackConnection {
  /** The server's responses on streams, such as `reset 6` or `status 8`. */
  said = new Set();
  /** The number of calls that the server had accepted, from the stream id in its GOAWAY frame. */
  calls = 0;
  #socket;
  #flood;
  #batches = 0;
  #unread = Buffer.alloc(0);
  #decoder = new HpackDecoder(1_000_000);
  #goAway = 'closed';
  #told = false;

  /**
   * `over(how)` is called once, with the server's GOAWAY frame, or with undefined if this client closed the connection.
   */
  constructor(port, flood, over) {
    this.#flood = flood;
    this.#socket = connect(port, '127.0.0.1');
    this.#hearToTheEnd();
    let left = false;
    this.leave = () => {
      left = true;
      this.#socket.destroy();
    };
    this.#socket.on('data', (chunk) => this.#read(chunk));
    this.#socket.on('error', () => {});
    this.#socket.on('drain', () => this.#send());
    this.#socket.on('close', () => {
      clearInterval(this.timer);
      over(left ? undefined : this.#goAway);
    });
    this.#socket.on('connect', () => {
      this.#socket.write(flood.hello);
      if (flood.everyMs === undefined) this.#send();
      else this.timer = setInterval(() => this.#batch(), flood.everyMs);
    });
  }

  /**
   * Reads the server's last frame even if a write fails first.
   *
   * The server closes a flooding connection soon after its GOAWAY frame. If a write then fails, Node destroys the
   * socket at once, although the kernel still holds the data that arrived before. On a busy machine the GOAWAY frame
   * would be lost.
   */
  #hearToTheEnd() {
    const socket = this.#socket;
    const destroy = socket._destroy;
    socket._destroy = (error, done) => {
      if (error !== null) for (const chunk of unreadOf(socket._handle?.fd)) this.#read(chunk);
      destroy.call(socket, error, done);
    };
  }

  #send() {
    while (!this.#told && this.#batches < batchesMax && this.#batch());
  }

  /** Returns false if there are no more batches or the socket is full. */
  #batch() {
    if (this.#told) return false;
    const batch = this.#flood.frames(this.#batches++);
    return batch !== undefined && this.#socket.write(batch);
  }

  #read(chunk) {
    const bytes = Buffer.concat([this.#unread, chunk]);
    let end = 0;
    while (bytes.length - end >= 9 && bytes.length - end >= 9 + bytes.readUIntBE(end, 3))
      end += 9 + bytes.readUIntBE(end, 3);
    for (const frame of readFrames(bytes.subarray(0, end))) this.#hear(frame);
    this.#unread = bytes.subarray(end);
  }

  #hear({ type, payload }) {
    const words = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
    if (type === frameType.rstStream) this.said.add(`reset ${words.readUInt32BE(0)}`);
    else if (type === frameType.headers) {
      const { fields } = this.#decoder.decode(payload, 0, payload.length);
      const status = fields.find(({ name }) => name === 'grpc-status');
      if (status !== undefined) this.said.add(`status ${status.value}`);
    } else if (type === frameType.goAway) {
      this.calls = (words.readUInt32BE(0) + 1) >> 1;
      this.#goAway = `GOAWAY ${words.readUInt32BE(4)} ${words.toString('latin1', 8)}`;
      this.#told = true;
    }
  }
}

/** Reads the remaining data from the kernel for a socket that Node no longer reads. */
function* unreadOf(descriptor) {
  try {
    while (descriptor >= 0) {
      const chunk = Buffer.alloc(65_536);
      const length = readSync(descriptor, chunk);
      if (length === 0) return;
      yield chunk.subarray(0, length);
    }
  } catch {
    // There is nothing left.
  }
}
