/** The error that reports a lost or released lock or leadership. */

/** Describes why a lock or leadership is no longer held. It is the abort reason of the handle's signal. */
export class LockEndedError extends Error {
  override readonly name = 'HoldingEnded';

  constructor(
    /** `lost`: the lease ended, or the key was deleted. `released`: you released it. */
    readonly reason: 'lost' | 'released',
    text: string,
    options?: ErrorOptions,
  ) {
    super(text, options);
  }
}
