/** A TCP relay between a client and a member, for tests in which the network fails. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Transform } from 'node:stream';

export class Relay implements Disposable {
  readonly url: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** True while new connections are closed immediately. */
  #isShut = false;
  /** True while nothing is forwarded, as if a cable were unplugged. */
  #isStuck = false;
  /** True while requests are forwarded but responses are not. */
  #isMute = false;
  #answerDelayMs = 0;
  /** Callbacks that forward the data being held back. */
  #waiting: (() => void)[] = [];

  private constructor(server: Server, memberUrl: string) {
    const { protocol, port } = new URL(memberUrl);
    this.#server = server;
    this.url = `${protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', (near) => this.#join(near, connect(Number(port), '127.0.0.1')));
  }

  static async to(memberUrl: string): Promise<Relay> {
    // The listening socket must not keep the process alive.
    const server = createServer().unref();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Relay(server, memberUrl);
  }

  #join(near: Socket, far: Socket): void {
    for (const [socket, other] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(socket);
      socket.unref().setNoDelay(true);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
      const isAnswer = socket === far;
      const passage = new Transform({ transform: (chunk, _, done) => this.#pass(isAnswer, () => done(null, chunk)) });
      socket.pipe(passage).pipe(other);
    }
    if (this.#isShut) near.destroy();
  }

  #pass(isAnswer: boolean, pass: () => void): void {
    if (this.#isStuck || (this.#isMute && isAnswer)) this.#waiting.push(pass);
    else if (isAnswer && this.#answerDelayMs > 0) setTimeout(pass, this.#answerDelayMs);
    else pass();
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
    this.#isShut = true;
    this.cut();
  }

  open(): void {
    this.#isShut = false;
  }

  /** Stops forwarding until `resume` or `unstick`. */
  stick(): void {
    this.#isStuck = true;
  }

  /** Stops forwarding responses. Requests still reach the member. */
  mute(): void {
    this.#isMute = true;
  }

  /** Delays each response by `ms`. */
  delayAnswers(ms: number): void {
    this.#answerDelayMs = ms;
  }

  /** Resumes forwarding, starting with the data that was held back. */
  resume(): void {
    this.#isStuck = false;
    this.#isMute = false;
    for (const pass of this.#waiting.splice(0)) pass();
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
