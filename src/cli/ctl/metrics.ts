/** Reads a member's metrics and other HTTP pages. */

import { urlOf } from '../../base/addresses/urls.js';
import { silentLogger } from '../../base/logger.js';
import { parseJson } from '../../base/text/json.js';
import { parseRepair, type RepairProgress } from '../../diagnosis/repair.js';
import { parseSamples, totalOf } from '../../diagnosis/vitals.js';
import type { HttpClientResponse, HttpRequest } from '../../net/http-client.js';
import { securityOf } from './connect.js';
import type { Session } from './session.js';

export type Metrics = (name: string) => number | undefined;

export const endpointUrl = (session: Session, endpoint: string): string =>
  endpoint.includes('://') ? endpoint : urlOf(securityOf(session).tls === undefined ? 'http' : 'https', endpoint);

/** Fetches the body of a page. Rejects if the member does not respond. */
export async function fetchPage(session: Session, endpoint: string, path: string, timeoutMs: number): Promise<string> {
  return (await requestAt(session, endpoint, { method: 'GET', path, timeoutMs })).body;
}

export async function requestAt(
  session: Session,
  endpoint: string,
  options: Omit<HttpRequest, 'dialing'>,
): Promise<HttpClientResponse> {
  return requestWith(securityOf(session).tls, endpoint, options);
}

/** Like `requestAt`, for a cluster whose TLS settings differ from the session's. */
export async function requestWith(
  tls: ReturnType<typeof securityOf>['tls'],
  endpoint: string,
  options: Omit<HttpRequest, 'dialing'>,
): Promise<HttpClientResponse> {
  const { request } = await import('../../net/http-client.js');
  const { SecureDialing } = await import('../../net/tls/secure-dialing.js');
  const dialing = new SecureDialing(tls ?? {}, silentLogger);
  const { endpointsOf } = await import('../../client/channel/endpoint.js');
  // Use the same address as gRPC calls, whose port is 2379 by default.
  const [found] = endpointsOf(endpoint, tls !== undefined);
  return request(found?.url ?? endpoint, { ...options, dialing, serverName: found?.serverName });
}

/** Returns the member's repair progress, or undefined if it reports none. */
export const fetchRepairProgress = (
  session: Session,
  endpoint: string,
  timeoutMs: number,
): Promise<RepairProgress | undefined> =>
  fetchPage(session, endpoint, '/quorate/repair', timeoutMs).then(
    (page) => parseRepair(parseJson(page)),
    () => undefined,
  );

export async function fetchMetrics(session: Session, endpoint: string, timeoutMs: number): Promise<Metrics> {
  const samplesOf = parseSamples(await fetchPage(session, endpoint, '/metrics', timeoutMs));
  return (name) => totalOf(samplesOf(name));
}
