/**
 * Thrown if the TLS settings or files for clients cannot be used.
 *
 * etcd reads them only when it starts to serve clients, and then logs "listener failed" instead of "discovery failed".
 * Quorate logs the same line, but fails before anything is written.
 */
import { isBug } from '../base/check.js';
import { errorText } from '../base/error-text.js';
import { ListenError } from '../net/address.js';

export class ListenerError extends Error {
  override readonly name = 'ListenerFault'; // Released: embedding programs can see it.
}

/** Runs one step of opening a client port. A `ListenError`, such as a port in use, passes through unchanged. */
export async function asListenerError<T>(step: () => T | Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (cause) {
    if (cause instanceof ListenError || isBug(cause)) throw cause;
    throw new ListenerError(errorText(cause), { cause });
  }
}
