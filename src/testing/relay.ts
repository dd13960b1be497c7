/** A TCP relay between a client and a member, for tests in which the network fails. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Transform } from 'node:stream';

export class Relay implements Disposable {
  readonly url: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** True while new connections are closed immediately. */
  #isRejecting = false;
  /** True while nothing is forwarded, as if a cable were unplugged. */
  #isStalled = false;
  /** True while requests are forwarded but responses are not. */
  #holdsResponses = false;
  #responseDelayMs = 0;
  /** Callbacks that forward the data being held back. */
  #waiting: (() => void)[] = [];

  private constructor(server: Server, memberUrl: string) {
    const { protocol, port } = new URL(memberUrl);
    this.#server = server;
    this.url = `${protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', (client) => this.#pipe(client, connect(Number(port), '127.0.0.1')));
  }

  static async to(memberUrl: string): Promise<Relay> {
    // The listening socket must not keep the process alive.
    const server = createServer().unref();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Relay(server, memberUrl);
  }

  #pipe(client: Socket, upstream: Socket): void {
    for (const [socket, other] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.unref().setNoDelay(true);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
      const isResponse = socket === upstream;
      const gate = new Transform({ transform: (chunk, _, done) => this.#forward(isResponse, () => done(null, chunk)) });
      socket.pipe(gate).pipe(other);
    }
    if (this.#isRejecting) client.destroy();
  }

  #forward(isResponse: boolean, forward: () => void): void {
    if (this.#isStalled || (this.#holdsResponses && isResponse)) this.#waiting.push(forward);
    else if (isResponse && this.#responseDelayMs > 0) setTimeout(forward, this.#responseDelayMs);
    else forward();
  }

  /** The number of connections that are open. */
  get connections(): number {
    return this.#sockets.size / 2;
  }

  /** Ends all connections. New ones are accepted. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Closes all connections, and rejects new ones until `open`. */
  shut(): void {
    this.#isRejecting = true;
    this.cut();
  }

  open(): void {
    this.#isRejecting = false;
  }

  /** Stops forwarding until `resume` or `unstick`. */
  stick(): void {
    this.#isStalled = true;
  }

  /** Stops forwarding responses. Requests still reach the member. */
  mute(): void {
    this.#holdsResponses = true;
  }

  /** Delays each response by `ms`. */
  delayResponses(ms: number): void {
    this.#responseDelayMs = ms;
  }

  /** Resumes forwarding, starting with the data that was held back. */
  resume(): void {
    this.#isStalled = false;
    this.#holdsResponses = false;
    for (const forward of this.#waiting.splice(0)) forward();
  }

  /** Closes the existing connections, and resumes forwarding for new ones. */
  unstick(): void {
    this.cut();
    this.#waiting = [];
    this.resume();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
