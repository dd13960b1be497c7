/**
 * Spreads the TLS handshakes of one port over turns, because each of their steps takes up to a millisecond.
 *
 * A handshake waits for its start. Node then takes each step as soon as the client's bytes arrive, and only reports
 * it. So when a turn's time has run out, all handshakes under way stop reading, and go on in their turn.
 */
import type { Socket } from 'node:net';
import { type InputKind, type InputPacer, resumeMs } from '../../wire/transit/input-pacer.js';
import { ReadSwitch } from '../read-switch.js';

/** What a start counts as. It cannot be measured, because Node handles the ClientHello in the next tick. */
const startMs = 0.5;

export class PacedHandshakes {
  readonly #pacer: InputPacer;
  readonly #kind: InputKind;
  readonly #start: (socket: Socket) => void;
  /** The accepted sockets of the handshakes under way. */
  readonly #reading = new Set<Socket>();
  readonly #stopped = new Set<Socket>();

  constructor(pacer: InputPacer, kind: InputKind, start: (socket: Socket) => void) {
    this.#pacer = pacer;
    this.#kind = kind;
    this.#start = start;
  }

  begin(socket: Socket): void {
    const serve = () => {
      if (!socket.destroyed) this.#reading.add(socket);
      this.#start(socket);
      return startMs;
    };
    socket.once('close', () => this.#forget(socket));
    this.#pacer.enqueue(this.#kind, { serve });
  }

  /** Called during each step of a handshake. */
  stepped(): void {
    if (this.#pacer.hasTimeForHandshakes) return;
    for (const socket of this.#reading) {
      new ReadSwitch(socket).stop();
      this.#stopped.add(socket);
      this.#pacer.enqueue(this.#kind, { serve: () => this.#resume(socket) });
    }
    this.#reading.clear();
  }

  #resume(socket: Socket): number {
    if (!this.#stopped.delete(socket)) return 0;
    this.#reading.add(socket);
    new ReadSwitch(socket).start();
    return resumeMs;
  }

  /** Called when a handshake has succeeded or failed. */
  ended(socket: Socket): void {
    this.#resume(socket);
    this.#forget(socket);
    this.stepped();
  }

  #forget(socket: Socket): void {
    this.#reading.delete(socket);
    this.#stopped.delete(socket);
  }
}
