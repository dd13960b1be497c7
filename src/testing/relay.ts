/** A TCP relay between a client and a member, for tests in which the network fails. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Transform } from 'node:stream';

export class Relay implements Disposable {
  readonly url: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** New connections end at once. */
  #isShut = false;
  /** Bytes are not passed on, as behind a cable that is unplugged. */
  #isStuck = false;
  /** Requests are passed on, but no answers. */
  #isMute = false;
  #answerDelayMs = 0;
  /** They pass on what is held back. */
  #waiting: (() => void)[] = [];

  private constructor(server: Server, memberUrl: string) {
    const { protocol, port } = new URL(memberUrl);
    this.#server = server;
    this.url = `${protocol}//127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', (near) => this.#join(near, connect(Number(port), '127.0.0.1')));
  }

  static async to(memberUrl: string): Promise<Relay> {
    // It does not keep the process running, but a connection that somebody waits for does.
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

  /** Ends all connections, and new ones too, until `open`. */
  shut(): void {
    this.#isShut = true;
    this.cut();
  }

  open(): void {
    this.#isShut = false;
  }

  /** Passes nothing on, until `resume` or `unstick`. */
  stick(): void {
    this.#isStuck = true;
  }

  /** The member still hears the client, but the client hears nothing. */
  mute(): void {
    this.#isMute = true;
  }

  /** Each answer takes this much longer. */
  delayAnswers(ms: number): void {
    this.#answerDelayMs = ms;
  }

  /** Passes on what was held back, and all that follows. */
  resume(): void {
    this.#isStuck = false;
    this.#isMute = false;
    for (const pass of this.#waiting.splice(0)) pass();
  }

  /** Works again, for new connections. The old ones end. */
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
