/**
 * Pages that members answer for the proxy. A member that is down is skipped.
 *
 * With `--listen-client-http-urls`, members serve no pages at the addresses that the proxy knows. The version and the
 * readiness are then found out over gRPC.
 */
import { jsonText } from '../../base/json.js';
import type { Caller } from '../../client/caller.js';
import { maintenanceService } from '../../gen/api.js';
import { errorResponse, type Handler, type HttpResponse, jsonResponse, textType } from '../../http/message.js';
import { onlyGet } from '../../http/router.js';
import { get, type HttpReply } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';

export interface Members {
  readonly caller: Caller;
  /** Their URLs. */
  endpoints(): readonly string[];
  readonly dialing: SecureDialing;
}

const pageMs = 3_000;
const scrapeMs = 10_000;
/** As in etcd, `HTTP_PROXY` does not apply. */
const direct = { proxy: 'none' } as const;

/** The metrics of one member, which is another one each time. */
export function memberMetrics({ endpoints, dialing }: Members): Handler {
  const scrape = async (): Promise<HttpResponse> => {
    const urls = endpoints();
    const first = Math.floor(Math.random() * urls.length);
    for (const url of [...urls.slice(first), ...urls.slice(0, first)]) {
      const answer = await get(url, '/metrics', { ...direct, timeoutMs: scrapeMs, dialing }).catch(() => undefined);
      if (answer?.status === 200)
        return { status: 200, headers: { 'Content-Type': 'text/plain; version=0.0.4' }, body: answer.body };
    }
    return errorResponse(500, 'Internal server error');
  };
  return (_, respond) => void scrape().then(respond);
}

/** Clients of the JSON API ask for it first, to learn the path of the API. */
export function memberVersion(members: Members): Handler {
  const version = async (): Promise<HttpResponse> => {
    const answer = await bestAnswer(members, '/version');
    if (answer?.status === 200) return jsonResponse(answer.body);
    return versionByStatus(members.caller).catch(() => errorResponse(503, 'no member tells its version'));
  };
  return onlyGet((_, respond) => void version().then(respond));
}

async function versionByStatus(caller: Caller): Promise<HttpResponse> {
  const { version, storageVersion } = await caller.call(maintenanceService.status, {}, { timeoutMs: pageMs });
  // The version of the storage follows that of the cluster. Before etcd 3.6 there is none.
  const etcdcluster = storageVersion || version.replace(/^(\d+\.\d+).*/, '$1.0');
  return jsonResponse(jsonText({ etcdserver: version, etcdcluster, storage: storageVersion || 'unknown' }));
}

/** `/readyz`, or a single check. It passes if it does at any member. `otherwise` answers if no member does. */
export function memberChecks(members: Members, otherwise: () => Promise<HttpResponse>): Handler {
  const check = async (target: string): Promise<HttpResponse> => {
    const answer = await bestAnswer(members, target);
    if (answer === undefined) return otherwise();
    const headers = { 'Content-Type': textType, 'X-Content-Type-Options': 'nosniff' };
    return { status: answer.status, headers, body: answer.body };
  };
  return onlyGet(({ path, query }, respond) => {
    // Encoded again, so that nothing but this page is asked for.
    const target = `${path.split('/').map(encodeURIComponent).join('/')}?${new URLSearchParams(query)}`;
    void check(target).then(respond);
  });
}

/** Asks all members at once. Returns the first success, or else any answer. */
async function bestAnswer({ endpoints, dialing }: Members, target: string): Promise<HttpReply | undefined> {
  let failure: HttpReply | undefined;
  const ask = async (url: string) => {
    const answer = await get(url, target, { ...direct, timeoutMs: pageMs, dialing });
    if (answer.status === 200) return answer;
    // A port for gRPC alone refuses every page with 415.
    if (answer.status !== 415) failure = answer;
    throw new Error(`status ${answer.status}`);
  };
  return Promise.any(endpoints().map(ask)).catch(() => failure);
}
