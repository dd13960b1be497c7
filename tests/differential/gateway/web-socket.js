/** A small WebSocket client. Node has one of its own only since version 22. */
import { request } from 'node:http';

const patienceMs = 300_000;
const text = 1;

export class WebSocketClient {
  status = 101;
  #socket;
  #input = Buffer.alloc(0);
  #messages = [];
  #wake = () => {};

  static open(port, path, headers = {}) {
    return new Promise((resolve, reject) => {
      const outgoing = request({
        ...{ host: '127.0.0.1', port, path },
        headers: {
          Connection: 'Upgrade',
          Upgrade: 'websocket',
          'Sec-WebSocket-Version': '13',
          'Sec-WebSocket-Key': Buffer.alloc(16).toString('base64'),
          ...headers,
        },
      });
      outgoing.on('upgrade', (_response, socket, first) => resolve(new WebSocketClient(socket, first)));
      outgoing.on('response', ({ statusCode }) => reject(new Error(`no WebSocket, but status ${statusCode}`)));
      outgoing.on('error', reject);
      outgoing.end();
    });
  }

  constructor(socket, first) {
    this.#socket = socket;
    socket.on('data', (chunk) => this.#take(chunk));
    socket.on('error', () => {});
    this.#take(first);
  }

  /** All frames of this client are short. Their mask is zero. */
  send(message) {
    const payload = Buffer.from(message);
    const length = payload.length < 126 ? [payload.length | 0x80] : [0xfe, payload.length >> 8, payload.length & 0xff];
    this.#socket.write(Buffer.concat([Buffer.from([0x80 | text, ...length, 0, 0, 0, 0]), payload]));
  }

  /** Returns the next message. */
  async message() {
    const late = AbortSignal.timeout(patienceMs);
    while (this.#messages.length === 0) {
      await new Promise((resolve, reject) => {
        this.#wake = resolve;
        late.onabort = () => reject(new Error('no message over WebSocket'));
      });
    }
    return this.#messages.shift();
  }

  close() {
    this.#socket.destroy();
  }

  #take(chunk) {
    this.#input = Buffer.concat([this.#input, chunk]);
    for (;;) {
      const input = this.#input;
      if (input.length < 4) return;
      const isLong = input[1] === 126;
      const start = isLong ? 4 : 2;
      const end = start + (isLong ? input.readUInt16BE(2) : input[1]);
      if (input.length < end) return;
      if ((input[0] & 0xf) === text) this.#messages.push(input.toString('utf8', start, end));
      this.#input = input.subarray(end);
      this.#wake();
    }
  }
}
