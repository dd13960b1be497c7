/**
 * What the proxy serves over HTTP: the version, the metrics and the health of the cluster, and its own metrics and health
 * below `/proxy/`.
 */

import type { Method } from '../../base/message-table.js';
import { jsonText } from '../../base/text/json.js';
import type { Caller } from '../../client/caller.js';
import { EtcdError } from '../../client/errors.js';
import type { Etcd } from '../../client/etcd.js';
import { errorResponse, type Handler, type HttpResponse, textType } from '../../http/message.js';
import type { Family } from '../../http/metrics/metrics-text.js';
import { scrapeHandler } from '../../http/metrics/scrape.js';
import { bodilessRoutes, onlyGet, type Routes } from '../../http/router.js';
import { quorumService } from '../../rpc/health.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { memberChecks, memberMetrics, memberVersion, type Upstreams } from './member-pages.js';

export interface HttpRoutesDeps {
  readonly cluster: Etcd;
  /** A client connected to this proxy's advertised address, if it has one. */
  readonly proxy: Etcd | undefined;
  readonly members: Upstreams;
  families(): readonly Family[];
}

const readTimeoutMs = 1_000;
const watchTimeoutMs = 3_000;
const okResponse: HttpResponse = { status: 200, headers: { 'Content-Type': textType }, body: 'ok\n' };

export function httpRoutes({ cluster, proxy, members, families }: HttpRoutesDeps): Routes {
  const checkServing = async () => (await checkRead(cluster)) ?? (await checkQuorum(members.caller));
  const checkCluster = (query: string) =>
    new URLSearchParams(query).get('serializable') === 'true' ? checkRead(cluster, true) : checkServing();
  const checks = memberChecks(members, async () => {
    const error = await checkServing();
    return error === undefined ? okResponse : errorResponse(503, `[-]linearizable_read failed: ${error}`);
  });
  const checkProxy = async () =>
    proxy === undefined ? 'no connection to proxy' : ((await checkRead(proxy)) ?? (await checkWatch(proxy)));
  return bodilessRoutes([
    ['/version', memberVersion(members)],
    ['/metrics', memberMetrics(members)],
    // Liveness passes even if the cluster is down, because restarting the proxy would not help.
    ['/livez', onlyGet((_, respond) => respond(okResponse))],
    ['/livez/', checks],
    ['/readyz', checks],
    ['/readyz/', checks],
    ['/health', health(checkCluster)],
    ['/proxy/metrics', scrapeHandler(families, undefined)],
    ['/proxy/health', health(checkProxy)],
  ]);
}

function health(check: (query: string) => Promise<string | undefined>): Handler {
  return onlyGet(({ query }, respond) => {
    void check(query).then((reason) => {
      const body = jsonText({ health: String(reason === undefined), reason: reason ?? '' });
      if (reason === undefined) respond({ status: 200, headers: { 'Content-Type': textType }, body });
      else respond(errorResponse(503, body));
    });
  });
}

/** Tries a read, and returns its error if it fails. An authentication error counts as healthy. */
async function checkRead(etcd: Etcd, serializable = false): Promise<string | undefined> {
  try {
    await etcd.get('a', { serializable, timeoutMs: readTimeoutMs });
    return undefined;
  } catch (cause) {
    const isAuthError = cause instanceof EtcdError && cause.is('permissionDenied', 'userEmpty');
    return isAuthError ? undefined : `GET ERROR:${cause instanceof EtcdError ? cause.text : String(cause)}`;
  }
}

const checkMethod: Method<{ readonly service: string }, { readonly status: number }> = {
  path: '/grpc.health.v1.Health/Check',
  request: { fields: () => [['service', 1, 'string', 'plain']] },
  response: { fields: () => [['status', 1, 'int', 'plain']] },
};
const serving = 1;

/** Checks that a quorum commits writes. etcd lacks this check, but there the preceding read would have failed. */
export async function checkQuorum(caller: Caller): Promise<string | undefined> {
  const isServing = await caller.call(checkMethod, { service: quorumService }, { timeoutMs: readTimeoutMs }).then(
    ({ status }) => status === serving,
    (cause: unknown) => !(cause instanceof EtcdError && cause.code === grpcCode.deadlineExceeded),
  );
  return isServing ? undefined : 'GET ERROR:no quorum commits writes';
}

async function checkWatch(etcd: Etcd): Promise<string | undefined> {
  const signal = AbortSignal.timeout(watchTimeoutMs);
  const watch = etcd.watch('a', { signal });
  try {
    await watch.ready;
    return undefined;
  } catch (cause) {
    return cause instanceof EtcdError && cause.is('permissionDenied', 'userEmpty') ? undefined : 'WATCH TIMEOUT';
  } finally {
    watch.close();
  }
}
