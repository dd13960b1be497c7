/**
 * Remembers streams that the peer has ended recently. Any later frame from the peer on such a stream is an error.
 *
 * On other closed streams, a frame may have been in flight when this side ended the stream (RFC 9113, 5.1). An honest
 * client sends a thousand such frames if a thousand of its calls complete at once. So the connection remembers the
 * streams that the peer ended, not those that it ended itself. Forgetting one is harmless: an error goes unreported.
 *
 * Each id has a fixed slot, and overwrites the id that was there before.
 */
const slotMask = 15;

export class PeerClosedStreams {
  readonly #ids = new Int32Array(slotMask + 1);

  add(id: number): void {
    this.#ids[(id >>> 1) & slotMask] = id;
  }

  has(id: number): boolean {
    return this.#ids[(id >>> 1) & slotMask] === id;
  }

  /** Called when this side resets the stream. The peer may have sent more frames before it receives the reset. */
  forget(id: number): void {
    if (this.has(id)) this.#ids[(id >>> 1) & slotMask] = 0;
  }
}
