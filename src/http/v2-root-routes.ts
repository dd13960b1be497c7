/** The routes outside `/v2/` that need v2's root while only the v2 API has users. */
import type { V2RootAccess } from '../v2/root-access.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { CheckedRequest, type RequestCheck } from './checked-request.js';
import { logLevelPath } from './debug/log-level.js';
import type { Serve } from './exchange.js';
import { errorResponse } from './message.js';
import { credentialsOf } from './root-access.js';
import { clientActions, connectionsPath } from './ui-api/client-routes.js';
import { changesPath } from './ui-api/settings-routes.js';
import { passwordCall } from './v2/access.js';

/** A heap snapshot contains the v2 store, and a drain takes the member away from v2's clients too. */
const paths: ReadonlySet<string> = new Set([
  '/debug/pprof/heap.heapsnapshot',
  logLevelPath,
  changesPath,
  '/quorate/clients',
  connectionsPath,
  ...clientActions.map((action) => `${connectionsPath}/${action}`),
]);

export function withV2Root(v2Root: V2RootAccess, serve: Serve): Serve {
  return (exchange) => {
    if (!paths.has(exchange.head.path)) return serve(exchange);
    const check: RequestCheck = (_, done) => {
      if (!v2Root.isRequired) return done(undefined);
      v2Root.verify(passwordCall(exchange), credentialsOf(exchange.head), (error) => done(error && rejection(error)));
    };
    return new CheckedRequest(exchange, check, serve);
  };
}

function rejection(error: ErrorName) {
  if (error === 'tooManyRequests') return errorResponse(429, errors[error].text);
  if (error === 'v2StoreLost') return errorResponse(403, errors[error].text);
  return errorResponse(403, 'this needs the name and password of a v2 user with the role root');
}
