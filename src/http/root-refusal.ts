import type { Caller, Credentials } from '../auth/caller.js';
import type { AuthError, Guard } from '../auth/guard.js';
import type { ErrorName } from '../wire/errors.js';
import type { HttpHead } from './message.js';
import { isProxied } from './page-requests.js';

type Sender = Pick<HttpHead, 'headers' | 'peer' | 'commonName'>;

/**
 * Why the sender of an HTTP request may not do what only root may; undefined if it may. The header `Authorization` holds
 * its token.
 */
export function checkRootAccess(guard: Guard, sender: Sender): AuthError {
  const caller = rootCaller(guard, sender);
  return typeof caller === 'string' ? caller : undefined;
}

/** The sender of a request that only root may make, or why it may not. A proxy's certificate says nothing about it. */
export function rootCaller(guard: Guard, sender: Sender, trustsProxy = false): Caller | ErrorName {
  const caller = guard.identify(
    credentialsOf(trustsProxy || !isProxied(sender) ? sender : { ...sender, commonName: undefined }),
  );
  return typeof caller === 'string' ? caller : (guard.root(caller) ?? caller);
}

export function credentialsOf({ headers, peer = '', commonName }: Sender): Credentials {
  const metadata = (name: string) => (name === 'authorization' ? headers.authorization : undefined);
  return { peer, commonName, metadata, client: undefined };
}
