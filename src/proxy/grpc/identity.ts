/** The identity of a proxied call. Each call is forwarded with its own client's token, and never another's. */
import type { EtcdError } from '../../client/errors.js';
import type { Call } from '../../wire/grpc/service.js';

/** The client's token, or an empty string. */
export const tokenOf = (call: Call): string => call.metadata('token') ?? call.metadata('authorization') ?? '';

/** Whether the cluster rejects a call because its token is missing, has expired or is out of date. */
export const requiresLogin = (error: EtcdError): boolean =>
  error.is('invalidAuthToken', 'authOldRevision', 'userEmpty');

/** Whether the client requires the member to have a leader. */
export const requiresLeader = (call: Call): boolean => call.metadata('hasleader') === 'true';
