/** Whom a call is made for. Every call goes to the cluster with the token of its own client, and with no other. */
import type { EtcdError } from '../../client/errors.js';
import type { Call } from '../../wire/grpc/service.js';

/** Empty if the client has none. */
export const tokenOf = (call: Call): string => call.metadata('token') ?? call.metadata('authorization') ?? '';

/** Whether the cluster refuses a call because its token is missing, has expired or is out of date. */
export const wantsLogin = (error: EtcdError): boolean => error.is('invalidAuthToken', 'authOldRevision', 'userEmpty');

/** Clients that require a leader would rather be refused than served by a member without one. */
export const requiresLeader = (call: Call): boolean => call.metadata('hasleader') === 'true';
