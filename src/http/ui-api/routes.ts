/**
 * The endpoints below `/quorate/`, for the dashboard and other tools. They change no stored data, and each caller sees what
 * its user may see. `docs/reference/http-api.md` describes them.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import { totalsOf, type UsageTable } from '../../base/metrics/usage.js';
import { type JsonOut, jsonText } from '../../base/text/json.js';
import type { QuotaReport } from '../../diagnosis/quotas.js';
import type { UsageRow } from '../../diagnosis/usage.js';
import { userOf } from '../../rpc/clients/user-limits.js';
import type { AccessRules } from '../access.js';
import { errorResponse, type Handler, type HttpResponse, jsonResponse, methodNotAllowed } from '../message.js';
import { credentialsOf } from '../root-access.js';
import { onlyGet } from '../router.js';
import { accessOf, headersOnBehalfOf, requireUser } from './admission.js';
import { membersJson, queryMembers } from './all-members.js';
import { backupReports, requestSnapshot } from './backup-view.js';
import {
  type ClientAction,
  clientActions,
  clientsReport,
  connectionsDefault,
  connectionsPath,
  type Result,
  serveClients,
} from './client-routes.js';
import { ClusterViewCache, memberPath, type ViewSources } from './cluster-view.js';
import { duView } from './du-view.js';
import { folderView } from './folder-view.js';
import { headroomView } from './headroom-view.js';
import { historyView } from './history-view.js';
import { leaseClients, leaseIdsIn } from './lease-clients.js';
import { locksView } from './locks-view.js';
import { memberView, sampleCountsOf } from './member-view.js';
import { pageHeaders } from './page.js';
import { Query } from './query.js';
import { withSearchLimit } from './search-limit.js';
import { changesPath, serveChanges, settingsInForce } from './settings-routes.js';
import { sizeView } from './size-view.js';
import type { ViewDeps } from './view-deps.js';

type HttpRoute = readonly [path: string, handler: Handler];

/** Per-member reports. They require the root role, because they contain keys and paths. */
const memberReports: Readonly<Record<string, (sources: ViewSources, deps: ViewDeps, query: string) => JsonOut>> = {
  'lease-clients': ({ renewers }, _, query) => leaseClients(renewers, query),
  clients: (sources, deps) => [clientsReport(sources, deps, connectionsDefault)],
  slow: ({ slowRequests }) => slowRequests.newest,
  configuration: settingsInForce,
  backups: (_, { counters }) => backupReports(counters.backup),
  quotas: ({ quotas }): QuotaReport[] =>
    quotas === undefined ? [] : [{ fault: quotas.source.fault ?? null, rows: quotas.closestToLimit(usageRowsMax) }],
  usage: ({ meter }, { member }) => [
    {
      clients: busiestIn(meter.clients, member.nowMs()),
      prefixes: meter.prefixes.busiest(member.nowMs()).slice(0, usageRowsMax),
    },
  ],
};

const usageRowsMax = 50;

const busiestIn = (table: UsageTable, nowMs: number): UsageRow[] =>
  table
    .busiest()
    .slice(0, usageRowsMax)
    .map((usage) => ({
      name: usage.name,
      watchers: usage.watchers,
      perSecond: table.ratesOf(table.recentOf(usage), nowMs),
      total: totalsOf(usage),
    }));

const newKeyViews = () => ({
  keys: withSearchLimit(folderView),
  size: sizeView,
  du: duView,
  history: historyView,
  locks: locksView,
  'quota-room': headroomView,
});

/** The routes that other members query on the peer port. */
export function peerViewRoutes(deps: ViewDeps, sources: ViewSources): readonly HttpRoute[] {
  const { guard } = deps;
  const forRoot = requireUser(deps, 'peers', (caller) => guard.checkRoot(caller) ?? []);
  const view = (query: string) => jsonText(memberView(deps, sources, sampleCountsOf(query)));
  return [
    [memberPath, onlyGet(({ query }, respond) => respond(jsonResponse(view(query))))],
    ...Object.entries(memberReports).map(
      ([name, localReport]): HttpRoute => [
        `${memberPath}/${name}`,
        forRoot(({ query }, respond) => respond(jsonResponse(jsonText(localReport(sources, deps, query))))),
      ],
    ),
  ];
}

export function viewRoutes(deps: ViewDeps, sources: ViewSources, rules: AccessRules): readonly HttpRoute[] {
  const { store, leases, mode, member, guard } = deps;
  const { taskQueue, recorder, localLogins, settings, quotas } = sources;
  const clusterViews = new ClusterViewCache(deps, sources);
  const port = { rules, localLogins };
  const forReaders = requireUser(deps, port, (caller) => guard.readableRanges(caller));
  const forRoot = requireUser(deps, port, (caller) => guard.checkRoot(caller) ?? []);
  const clientsHandler =
    (action: ClientAction | 'list'): Handler =>
    ({ query }, respond) =>
      respond(responseOf(serveClients(action, sources, deps, query)));
  return [
    [
      '/quorate/cluster',
      forReaders((request, respond, authorized) => {
        const access = jsonText(accessOf({ guard, settings }, request, authorized));
        clusterViews.get(request.query, (json) => respond(viewResponse(`{"access":${access},${json.slice(1)}`)));
      }),
    ],
    [
      '/quorate/events',
      forReaders((_, respond) => respond(viewResponse(jsonText({ events: recorder.events.newest })))),
    ],
    [
      '/quorate/backups/chain',
      forReaders((_, respond) => respond(viewResponse(jsonText({ chain: deps.counters.backup.chain })))),
    ],
    ['/quorate/backups/snapshot', forRoot((_, respond) => requestSnapshot(deps, respond), onlyPost)],
    [changesPath, forRoot((request, respond) => respond(responseOf(serveChanges(sources, deps, request))), onlyPost)],
    [connectionsPath, forRoot(clientsHandler('list'))],
    ...clientActions.map(
      (action): HttpRoute => [`${connectionsPath}/${action}`, forRoot(clientsHandler(action), onlyPost)],
    ),
    ...Object.entries(newKeyViews()).map(
      ([name, view]): HttpRoute => [
        `/quorate/${name}`,
        forReaders((request, respond, { caller, readable }) => {
          if (mode.current !== 'running') return respond(busyRestoring);
          const query = new Query(request.query);
          const usage = sources.meter.identify(credentialsOf(request));
          if (Number.isNaN(query.limit)) return respond(errorResponse(400, 'limit is not a number'));
          const writer = quotas && {
            user: userOf(quotas, guard, request, caller),
            mayPut: (key: Bytes) => guard.checkWrite(caller, key, noBytes) === undefined,
          };
          view(
            { store, leases, readable, taskQueue, usage, quotas, writer, nowMs: () => member.nowMs() },
            query,
            (result) =>
              respond(
                'json' in result
                  ? viewResponse(jsonText(result.json))
                  : errorResponse(result.status ?? 400, result.error),
              ),
          );
        }),
      ],
    ),
    ...Object.entries(memberReports).map(
      ([name, localReport]): HttpRoute => [
        `/quorate/${name}`,
        forRoot((request, respond, authorized) =>
          queryMembers(
            deps,
            {
              path: `${memberPath}/${name}${forwardedQuery(request.query)}`,
              headers: headersOnBehalfOf(request, authorized),
            },
            jsonText(localReport(sources, deps, request.query)),
            (responses) => respond(viewResponse(`{"members":${membersJson(responses, 'told')}}`)),
          ),
        ),
      ],
    ),
  ];
}

const forwardedQuery = (query: string): string => (query === '' ? '' : `?ids=${leaseIdsIn(query).join()}`);

const onlyPost =
  (handler: Handler): Handler =>
  (request, respond) => {
    if (request.method === 'POST') return handler(request, respond);
    respond({ ...methodNotAllowed, headers: { ...methodNotAllowed.headers, Allow: 'POST' } });
  };

const busyRestoring = errorResponse(503, 'this member is replacing its data with a snapshot');

const responseOf = (result: Result): HttpResponse =>
  'json' in result ? viewResponse(jsonText(result.json)) : errorResponse(result.status, result.error);

function viewResponse(json: string): HttpResponse {
  const { status, headers, body } = jsonResponse(json);
  return { status, headers: { ...pageHeaders, 'Cache-Control': 'no-store', ...headers }, body };
}
