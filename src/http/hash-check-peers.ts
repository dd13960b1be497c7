/** The route on the peer port by which a member tells another one that its data differs from that of a majority. */
import { checkYourselfPath, type HashCheck } from '../member/background/hash-check.js';
import { errorResponse, type Handler, okEmpty } from './message.js';

export function checkYourselfRoute(check: Pick<HashCheck, 'requested'>): readonly [string, Handler] {
  const handler: Handler = ({ method }, respond) => {
    if (method !== 'POST') respond(errorResponse(405, 'Method Not Allowed', { Allow: 'POST' }));
    else respond(check.requested() ? okEmpty : errorResponse(409, 'this member does not repair itself'));
  };
  return [checkYourselfPath, handler];
}
