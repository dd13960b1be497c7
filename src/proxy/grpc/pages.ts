/**
 * What the proxy serves over HTTP: the version, the metrics and the health of the cluster, and its own metrics and health
 * below `/proxy/`.
 */
import { jsonText } from '../../base/json.js';
import { EtcdError } from '../../client/errors.js';
import type { Etcd } from '../../client/etcd.js';
import { errorResponse, type Handler, type HttpResponse, textType } from '../../http/message.js';
import type { Family } from '../../http/metrics/metrics-text.js';
import { scrapeHandler } from '../../http/metrics/scrape.js';
import { bodilessRoutes, onlyGet, type Routes } from '../../http/router.js';
import { type Members, memberChecks, memberMetrics, memberVersion, readinessFault } from './member-pages.js';

export interface PagesParts {
  readonly cluster: Etcd;
  /** A client connected to this proxy's advertised address, if it has one. */
  readonly proxy: Etcd | undefined;
  readonly members: Members;
  families(): readonly Family[];
}

const readMs = 1_000;
const watchMs = 3_000;
const passed: HttpResponse = { status: 200, headers: { 'Content-Type': textType }, body: 'ok\n' };

export function pageRoutes({ cluster, proxy, members, families }: PagesParts): Routes {
  const ofCluster = async (query: string) => {
    const isSerializable = new URLSearchParams(query).get('serializable') === 'true';
    return (await readFault(cluster, isSerializable)) ?? (isSerializable ? undefined : readinessFault(members));
  };
  const checks = memberChecks(members, async () => {
    const fault = await readFault(cluster);
    return fault === undefined ? passed : errorResponse(503, `[-]linearizable_read failed: ${fault}`);
  });
  const ofProxy = async () =>
    proxy === undefined ? 'no connection to proxy' : ((await readFault(proxy)) ?? (await watchFault(proxy)));
  return bodilessRoutes([
    ['/version', memberVersion(members)],
    ['/metrics', memberMetrics(members)],
    // Liveness passes even if the cluster is down, because restarting the proxy would not help.
    ['/livez', onlyGet((_, respond) => respond(passed))],
    ['/livez/', checks],
    ['/readyz', checks],
    ['/readyz/', checks],
    ['/health', health(ofCluster)],
    ['/proxy/metrics', scrapeHandler(families, undefined)],
    ['/proxy/health', health(ofProxy)],
  ]);
}

function health(fault: (query: string) => Promise<string | undefined>): Handler {
  return onlyGet(({ query }, respond) => {
    void fault(query).then((reason) => {
      const body = jsonText({ health: String(reason === undefined), reason: reason ?? '' });
      if (reason === undefined) respond({ status: 200, headers: { 'Content-Type': textType }, body });
      else respond(errorResponse(503, body));
    });
  });
}

/** Tries a read, and returns its error if it fails. An authentication error counts as healthy. */
async function readFault(etcd: Etcd, serializable = false): Promise<string | undefined> {
  try {
    await etcd.get('a', { serializable, timeoutMs: readMs });
    return undefined;
  } catch (cause) {
    const isRefusal = cause instanceof EtcdError && cause.is('permissionDenied', 'userEmpty');
    return isRefusal ? undefined : `GET ERROR:${cause instanceof EtcdError ? cause.text : String(cause)}`;
  }
}

async function watchFault(etcd: Etcd): Promise<string | undefined> {
  const signal = AbortSignal.timeout(watchMs);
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
