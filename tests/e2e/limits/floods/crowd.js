/**
 * An honest client that repeatedly makes a thousand concurrent calls on one connection. `crowd(port, framing)` resolves
 * to the problems it found.
 *
 * Each round starts when all calls of the previous one have been answered and ended, so the result does not depend on
 * timing. A server that mistakes the ends of these calls for an attack closes the connection.
 */
import { connect } from 'node:net';
import { rawFrame, readFrames, settingBytes, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { HpackDecoder } from '../../../../dist/wire/http2/hpack-decoder.js';
import { errorCode, flag, frameType, preface, settingId } from '../../../../dist/wire/http2/protocol.js';

const callsAtOnce = 1_000;
const rounds = 4;
const patienceMs = 120_000;

export function crowd(port, framing) {
  return new Promise((resolve) => new Crowd(port, framing, resolve));
}

class Crowd {
  #framing;
  #socket;
  #unread = Buffer.alloc(0);
  #decoder = new HpackDecoder(1_000_000);
  #round = 0;
  #nextId = 1;
  #open = new Set();
  #answered = 0;
  #probes;
  #probing = false;
  #problems = [];

  constructor(port, framing, done) {
    this.#framing = framing;
    this.#probes = framing.probes ?? 0;
    this.#socket = connect(port, '127.0.0.1');
    const late = setTimeout(() => this.#end(`only ${this.#answered} calls were answered`), patienceMs);
    this.#socket.on('error', () => {});
    this.#socket.on('data', (chunk) => this.#read(chunk));
    this.#socket.on('close', () => {
      clearTimeout(late);
      if (this.#answered < rounds * callsAtOnce) this.#problems.push(`closed after ${this.#answered} answers`);
      done({ answered: this.#answered, problems: [...new Set(this.#problems)].slice(0, 3) });
    });
    this.#greet();
    this.#begin();
  }

  #greet() {
    const { settings = {}, window = 0, first = [] } = this.#framing;
    const pairs = Object.entries(settings).map(([name, value]) => settingBytes(settingId[name], value));
    this.#send(preface, rawFrame(frameType.settings, 0, 0, Buffer.concat(pairs)));
    if (window > 0) this.#send(rawFrame(frameType.windowUpdate, 0, 0, uint32Bytes(window)));
    this.#send(...first);
  }

  #send(...frames) {
    if (frames.length > 0 && !this.#socket.destroyed) this.#socket.write(Buffer.concat(frames));
  }

  #begin() {
    const { begins } = this.#framing;
    const ids = Array.from({ length: callsAtOnce }, (_, i) => this.#nextId + i * 2);
    this.#nextId += callsAtOnce * 2;
    this.#open = new Set(ids);
    this.#send(...ids.flatMap((id) => begins.map((frame) => frame(id))));
    // A client that leaves cleanly announces it. Its last calls must still be served.
    if (this.#round === rounds - 1) this.#send(rawFrame(frameType.goAway, 0, 0, uint32Bytes(0, errorCode.noError)));
  }

  /** All calls of a round have been answered. Sends the frames that end them, and starts the next round. */
  #next() {
    const { ends = [], between = () => [] } = this.#framing;
    const first = this.#nextId - callsAtOnce * 2;
    for (let id = first; id < this.#nextId; id += 2) this.#send(...ends.map((frame) => frame(id)));
    this.#round++;
    if (this.#round === rounds) return this.#socket.end();
    this.#send(...between(this.#round));
    this.#begin();
  }

  #end(problem) {
    this.#problems.push(problem);
    this.#socket.destroy();
  }

  #read(chunk) {
    const bytes = Buffer.concat([this.#unread, chunk]);
    let end = 0;
    while (bytes.length - end >= 9 && bytes.length - end >= 9 + bytes.readUIntBE(end, 3))
      end += 9 + bytes.readUIntBE(end, 3);
    this.#unread = bytes.subarray(end);
    for (const frame of readFrames(bytes.subarray(0, end))) this.#hear(frame);
  }

  #hear({ type, flags, id, payload }) {
    const number = (at) => Buffer.from(payload).readUInt32BE(at);
    if (type === frameType.settings && (flags & flag.ack) === 0) this.#send(rawFrame(frameType.settings, flag.ack, 0));
    else if (type === frameType.ping) this.#probing = false;
    else if (type === frameType.data) this.#taken(payload.length);
    else if (type === frameType.headers) this.#headers(flags, id, payload);
    else if (type === frameType.rstStream && number(0) !== errorCode.noError) this.#problems.push(`reset ${number(0)}`);
    else if (type === frameType.goAway) this.#end(`GOAWAY ${number(4)} ${Buffer.from(payload).toString('latin1', 8)}`);
  }

  /** Data was read: returns its window to the server, and measures the round-trip time. */
  #taken(length) {
    this.#send(rawFrame(frameType.windowUpdate, 0, 0, uint32Bytes(length)));
    if (this.#probing || this.#probes === 0) return;
    this.#probes--;
    this.#probing = true;
    this.#send(rawFrame(frameType.ping, 0, 0, new Uint8Array(8)));
  }

  #headers(flags, id, payload) {
    const { fields } = this.#decoder.decode(payload, 0, payload.length);
    const status = fields.find(({ name }) => name === 'grpc-status')?.value;
    if (status !== undefined && status !== '0') this.#problems.push(`a call ended with status ${status}`);
    if ((flags & flag.endStream) === 0 || !this.#open.delete(id)) return;
    this.#answered++;
    if (this.#open.size === 0) this.#next();
  }
}
