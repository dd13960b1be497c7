/**
 * HTTP endpoints that the proxy forwards to members, skipping any that are down.
 *
 * With `--listen-client-http-urls`, members serve no HTTP at the addresses that the proxy knows. The proxy then gets
 * the version and readiness over gRPC.
 */
import { jsonText } from '../../base/text/json.js';
import type { Caller } from '../../client/caller.js';
import { maintenanceService } from '../../gen/api.js';
import { errorResponse, type Handler, type HttpResponse, jsonResponse, textType } from '../../http/message.js';
import { onlyGet } from '../../http/router.js';
import { get, type HttpClientResponse } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';

export interface Upstreams {
  readonly caller: Caller;
  /** The members' client URLs. */
  endpoints(): readonly string[];
  readonly dialing: SecureDialing;
}

const timeoutMs = 3_000;
const scrapeTimeoutMs = 10_000;
/** As in etcd, `HTTP_PROXY` does not apply. */
const direct = { proxy: 'none' } as const;

/** Serves one member's metrics, choosing the member at random. */
export function memberMetrics({ endpoints, dialing }: Upstreams): Handler {
  const scrape = async (): Promise<HttpResponse> => {
    const urls = endpoints();
    const first = Math.floor(Math.random() * urls.length);
    for (const url of [...urls.slice(first), ...urls.slice(0, first)]) {
      const response = await get(url, '/metrics', { ...direct, timeoutMs: scrapeTimeoutMs, dialing }).catch(
        () => undefined,
      );
      if (response?.status === 200)
        return { status: 200, headers: { 'Content-Type': 'text/plain; version=0.0.4' }, body: response.body };
    }
    return errorResponse(500, 'Internal server error');
  };
  return (_, respond) => void scrape().then(respond);
}

/** Serves `/version`, which JSON API clients request first to choose the API's path. */
export function memberVersion(members: Upstreams): Handler {
  const version = async (): Promise<HttpResponse> => {
    const response = await bestResponse(members, '/version');
    if (response?.status === 200) return jsonResponse(response.body);
    return versionByStatus(members.caller).catch(() => errorResponse(503, 'no member reported its version'));
  };
  return onlyGet((_, respond) => void version().then(respond));
}

async function versionByStatus(caller: Caller): Promise<HttpResponse> {
  const { version, storageVersion } = await caller.call(maintenanceService.status, {}, { timeoutMs });
  // The storage version tracks the cluster version. etcd reports it only since 3.6.
  const etcdcluster = storageVersion || version.replace(/^(\d+\.\d+).*/, '$1.0');
  return jsonResponse(jsonText({ etcdserver: version, etcdcluster, storage: storageVersion || 'unknown' }));
}

/**
 * Serves `/readyz` or one of its checks, which passes if it passes on any member. Falls back to `fallback` if no member
 * responds, apart from one under repair.
 */
export function memberChecks(members: Upstreams, fallback: () => Promise<HttpResponse>): Handler {
  const check = async (target: string): Promise<HttpResponse> => {
    const response = await bestResponse(members, target);
    if (response === undefined) return fallback();
    const headers = { 'Content-Type': textType, 'X-Content-Type-Options': 'nosniff' };
    return { status: response.status, headers, body: response.body };
  };
  return onlyGet(({ path, query }, respond) => {
    // Re-encode the path, so that it cannot address anything but this endpoint.
    const target = `${path.split('/').map(encodeURIComponent).join('/')}?${new URLSearchParams(query)}`;
    void check(target).then(respond);
  });
}

/** Queries all members in parallel. Returns the first successful response, or any response if none succeeds. */
async function bestResponse(
  { endpoints, dialing }: Upstreams,
  target: string,
): Promise<HttpClientResponse | undefined> {
  let failure: HttpClientResponse | undefined;
  const query = async (url: string) => {
    const response = await get(url, target, { ...direct, timeoutMs, dialing });
    if (response.status === 200) return response;
    // A gRPC-only port responds to all other requests with 415. A member under repair serves HTTP even there, and knows
    // nothing about the others.
    if (response.status !== 415 && !response.body.startsWith('[-]repair ')) failure = response;
    throw new Error(`status ${response.status}`);
  };
  return Promise.any(endpoints().map(query)).catch(() => failure);
}
