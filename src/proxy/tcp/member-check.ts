/**
 * Finds out whether a member that accepts connections also serves clients. A starting member stalls or closes
 * connections, and a member under repair keeps its port open for probes.
 *
 * The gateway has no client certificate, so it cannot ask for `/readyz`. It sends the first bytes of a request instead:
 *
 *     protocol    the gateway sends                  a member under repair
 *     plaintext   GET /version                       closes the connection
 *     TLS         a ClientHello without HTTP/1.1     rejects the protocols that it offers
 *
 * Neither probe makes a healthy member, or etcd 3.7, log a warning.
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
const servingRecheckMs = 250;
/** A member that does not serve is checked again after this long, while clients go to the others. */
const notServingRecheckMs = 1000;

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
  readonly #onChange: (remote: Remote, isServing: boolean) => void;
  readonly #states = { plain: new WeakMap<Remote, CheckState>(), tls: new WeakMap<Remote, CheckState>() };
  readonly #timeoutMs: number;
  #hello: Promise<Buffer> | undefined;

  constructor(dialer: Pick<Dialer, 'dial'>, timeoutMs: number, onChange: (remote: Remote, isServing: boolean) => void) {
    this.#dialer = dialer;
    this.#timeoutMs = timeoutMs;
    this.#onChange = onChange;
  }

  async isServing(remote: Remote, protocol: Protocol): Promise<boolean> {
    const states = this.#states[protocol];
    const state = states.get(remote) ?? { isServing: true, atMs: Number.NEGATIVE_INFINITY, running: undefined };
    states.set(remote, state);
    if (performance.now() - state.atMs >= (state.isServing ? servingRecheckMs : notServingRecheckMs))
      state.running ??= this.#probe(remote, protocol).then((isServing) => {
        if (isServing !== state.isServing) this.#onChange(remote, isServing);
        Object.assign(state, { isServing, atMs: performance.now(), running: undefined });
      });
    if (state.isServing) await state.running;
    return state.isServing;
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
          // Close gracefully and drain the response, because the member would log a reset.
          socket.end();
        });
        socket.unref().write(request ?? '');
      };
      // Report a failed dial as serving: the client's own dial will fail too, and deactivate the endpoint.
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
