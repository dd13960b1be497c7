/**
 * Finds out whether a member that accepts connections also serves clients. One that is starting holds or closes
 * them, and one under repair keeps its port open for probes.
 *
 * The gateway has no client certificate, so it cannot ask for `/readyz`. It sends the first bytes of a request instead:
 *
 *     protocol    the gateway sends                  a member under repair
 *     plaintext   GET /version                       closes the connection. Version 0.4.0 responds with status 503
 *     TLS         a ClientHello without HTTP/1.1     rejects the protocols that it offers
 *
 * A member that serves logs no warning for either, nor does etcd 3.7.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { servingProtocol } from '../../net/listener.js';
import type { Dialer } from './dialer.js';
import type { Remote } from './remotes.js';

export type Protocol = 'plain' | 'tls';

/** A member that serves is checked again after this long, before it gets the next client. */
const servingMs = 250;
/** A member that does not serve is checked again after this long, while clients go to the others. */
const notServingMs = 1000;

const tlsHandshake = 22;
const tlsAlert = 21;
const noApplicationProtocol = 120;

interface CheckState {
  isServing: boolean;
  atMs: number;
  running: Promise<void> | undefined;
}

export class MemberCheck {
  readonly #dialer: Pick<Dialer, 'dial'>;
  readonly #changed: (remote: Remote, isServing: boolean) => void;
  readonly #checked = { plain: new WeakMap<Remote, CheckState>(), tls: new WeakMap<Remote, CheckState>() };
  readonly #timeoutMs: number;
  #hello: Promise<Buffer> | undefined;

  constructor(dialer: Pick<Dialer, 'dial'>, timeoutMs: number, changed: (remote: Remote, isServing: boolean) => void) {
    this.#dialer = dialer;
    this.#timeoutMs = timeoutMs;
    this.#changed = changed;
  }

  async serves(remote: Remote, protocol: Protocol): Promise<boolean> {
    const known = this.#checked[protocol];
    const checked = known.get(remote) ?? { isServing: true, atMs: Number.NEGATIVE_INFINITY, running: undefined };
    known.set(remote, checked);
    if (performance.now() - checked.atMs >= (checked.isServing ? servingMs : notServingMs))
      checked.running ??= this.#probe(remote, protocol).then((isServing) => {
        if (isServing !== checked.isServing) this.#changed(remote, isServing);
        Object.assign(checked, { isServing, atMs: performance.now(), running: undefined });
      });
    if (checked.isServing) await checked.running;
    return checked.isServing;
  }

  async #probe({ endpoint, address }: Remote, protocol: Protocol): Promise<boolean> {
    const timeoutMs = this.#timeoutMs;
    if (protocol === 'tls') this.#hello ??= clientHello();
    const request = protocol === 'tls' ? await this.#hello : `GET /version HTTP/1.1\r\nHost: ${address}\r\n\r\n`;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, timeoutMs, false).unref();
      const send = (socket: Socket) => {
        socket.on('error', () => {}).setTimeout(timeoutMs, () => socket.destroy());
        for (const event of ['end', 'close']) socket.once(event, () => resolve(false));
        socket.once('data', (reply: Buffer) => {
          clearTimeout(timer);
          resolve(!isRejection(reply));
          // The rest of the response is read, because a reset would be logged.
          socket.end();
        });
        socket.unref().write(request ?? '');
      };
      // The client's own connection fails likewise, and that deactivates the endpoint.
      this.#dialer.dial(endpoint).then(send, () => resolve(true));
    });
  }
}

const isRejection = (reply: Buffer): boolean =>
  reply[0] === tlsAlert ? reply[6] === noApplicationProtocol : reply.toString('latin1', 0, 12) === 'HTTP/1.1 503';

function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    const write = (hello: Buffer) => {
      resolve(Buffer.from(hello));
      setImmediate(() => client.destroy());
    };
    const client = connect({ socket: new Duplex({ read() {}, write }), ALPNProtocols: ['h2', servingProtocol] }).on(
      'error',
      () => {},
    );
  });
}

/** Peeks at a client's first byte. Resolves to undefined if none arrives in time. */
export function protocolOf(client: Socket, timeoutMs: number): Promise<Protocol | undefined> {
  return new Promise((resolve) => {
    const peek = () => {
      clearTimeout(timer);
      client.off('readable', peek).off('close', peek);
      const first: Buffer | null = client.read();
      if (first !== null) client.unshift(first);
      resolve(first === null ? undefined : first[0] === tlsHandshake ? 'tls' : 'plain');
    };
    const timer = setTimeout(peek, timeoutMs);
    client.on('readable', peek).on('close', peek);
  });
}
