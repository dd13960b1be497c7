/** The end of a lock or a leadership. */

/** Why a lock or a leadership is no longer held. It is the reason of its signal. */
export class LockEndedError extends Error {
  override readonly name = 'HoldingEnded';
  /** @deprecated Use `reason`. */
  readonly how: 'lost' | 'released';

  constructor(
    /** `lost`: its lease has ended, or somebody has deleted its key. `released`: you have given it back. */
    readonly reason: 'lost' | 'released',
    text: string,
    options?: ErrorOptions,
  ) {
    super(text, options);
    this.how = reason;
  }
}
