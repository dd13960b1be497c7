/** The HTTP endpoints of the client port and of `--listen-metrics-urls`. */
import type { Guard } from '../auth/guard.js';
import type { Logger } from '../base/logger.js';
import { type JsonOut, jsonText } from '../base/text/json.js';
import { apiVersion } from '../base/version.js';
import { type AccessRules, withAccess, withPageCheck } from './access.js';
import { type DebugDeps, debugRoutes } from './debug/debug-pages.js';
import { logLevelHandler, logLevelPath } from './debug/log-level.js';
import type { Serve } from './exchange.js';
import { type HealthCounters, healthFamilies, healthRoutes } from './health.js';
import type { HealthProbe } from './health-probe.js';
import { type Handler, jsonResponse } from './message.js';
import type { Family } from './metrics/metrics-text.js';
import { type Gzip, scrapeHandler } from './metrics/scrape.js';
import { bodilessRoutes, bufferedRoutes, onlyGet, portRouter, type Routes } from './router.js';
import { pagePath, withRootRedirect } from './ui-api/page.js';
import type { AccessState } from './web-pages.js';

/** What the endpoints need from the member and the process. Nothing is cached between requests. */
export interface ClientPort {
  readonly probe: HealthProbe;
  readonly health: HealthCounters;
  readonly log: Logger;
  readonly guard: Guard;
  /** `3.7.0`; undefined until the version of the cluster, or of the storage, is known. */
  versions(): { readonly cluster: string | undefined; readonly storage: string | undefined };
  /** The client URLs of all members. */
  clientUrls(): readonly string[];
  readonly gzip: Gzip | undefined;
  /** Missing if there are no debug pages. */
  readonly debug: DebugDeps | undefined;
  families(): readonly Family[];
  /** Named objects for `/debug/vars`: `cmdline`, `file_descriptor_limit`, `memstats`, `raft.status`. */
  vars(): Readonly<Record<string, JsonOut>>;
}

/** `gateway` serves everything below /v3/; `extra` holds routes that are defined elsewhere. */
export function clientPort(port: ClientPort, rules: AccessRules, gateway?: Serve, extra: Routes = new Map()): Serve {
  const routes = [...metricsRoutes(port), versionRoute(port), ['/debug/vars', onlyGet(varsHandler(port))] as const];
  const debug = port.debug === undefined ? [] : debugRoutes(port.debug);
  const withBody = bufferedRoutes([[logLevelPath, logLevelHandler(port)]]);
  const all = new Map([...bodilessRoutes(routes), ...withBody, ...debug, ...extra]);
  if (gateway !== undefined) all.set('/v3/', gateway);
  const serve = portRouter('client', all);
  return withAccess(rules, accessStateOf(port), port.log, all.has(pagePath) ? withRootRedirect(serve) : serve);
}

/** Serves only metrics and health, without a login. */
export function metricsPort(port: ClientPort, rules: AccessRules): Serve {
  const serve = portRouter('metrics', bodilessRoutes(metricsRoutes(port)));
  return withPageCheck(rules, accessStateOf(port), port.log, serve);
}

const accessStateOf = (port: ClientPort): AccessState => ({
  hasUsers: () => !port.guard.allowsAll,
  clientUrls: () => port.clientUrls(),
});

function metricsRoutes(port: ClientPort): readonly (readonly [string, Handler])[] {
  const { probe, health: counters, log } = port;
  const families = () => [...port.families(), ...healthFamilies(counters)];
  return [['/metrics', scrapeHandler(families, port.gzip)], ...healthRoutes({ probe, counters, log })];
}

export function versionRoute(port: Pick<ClientPort, 'versions'>): readonly [string, Handler] {
  return ['/version', onlyGet(versionHandler(port))];
}

function versionHandler(port: Pick<ClientPort, 'versions'>): Handler {
  return (_, respond) => {
    const { cluster, storage } = port.versions();
    const body = jsonText({
      etcdserver: apiVersion,
      etcdcluster: cluster ?? 'not_decided',
      storage: storage ?? 'unknown',
    });
    respond(jsonResponse(body));
  };
}

function varsHandler(port: ClientPort): Handler {
  return (_, respond) => {
    const members = Object.entries(port.vars()).sort(([a], [b]) => (a < b ? -1 : 1));
    const lines = members.map(([name, value]) => `${jsonText(name)}: ${jsonText(value)}`);
    respond(jsonResponse(`{\n${lines.join(',\n')}\n}\n`, 'application/json; charset=utf-8'));
  };
}
