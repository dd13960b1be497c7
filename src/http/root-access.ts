import type { Caller, Credentials } from '../auth/caller.js';
import type { AuthError, Guard } from '../auth/guard.js';
import type { ErrorName } from '../wire/errors.js';
import { isProxied } from './dashboard-requests.js';
import type { HttpHead } from './message.js';

type Sender = Pick<HttpHead, 'headers' | 'peer' | 'commonName'>;

/** Returns an error unless the sender of an HTTP request is root. The `Authorization` header holds its token. */
export function checkRootAccess(guard: Guard, sender: Sender): AuthError {
  const caller = rootCaller(guard, sender);
  return typeof caller === 'string' ? caller : undefined;
}

/** Identifies the sender, or returns an error if it is not root. By default, a proxy's certificate is ignored. */
export function rootCaller(guard: Guard, sender: Sender, trustsProxy = false): Caller | ErrorName {
  const caller = guard.identify(
    credentialsOf(trustsProxy || !isProxied(sender) ? sender : { ...sender, commonName: undefined }),
  );
  return typeof caller === 'string' ? caller : (guard.checkRoot(caller) ?? caller);
}

export function credentialsOf({ headers, peer = '', commonName }: Sender): Credentials {
  const metadata = (name: string) => (name === 'authorization' ? headers.authorization : undefined);
  return { peer, commonName, metadata, cachedCaller: undefined };
}
