/** HTTP for repairs: their metrics, the routes that peers serve for them, and what a member under repair serves. */

import { text } from '../base/bytes.js';
import { idFromHex, idToHex, type MemberId } from '../base/ids.js';
import type { ServerCounters } from '../base/metrics/counters.js';
import { jsonText, parseJson } from '../base/text/json.js';
import { repairPath } from '../member/peers/survey.js';
import { repairCauses } from '../member/ports/damage.js';
import type { ErrorBoundary } from '../member/ports/error-boundary.js';
import type { Mode } from '../member/ports/mode.js';
import type { RepairDirectory } from '../repair/damage/directory.js';
import { parseHistoryMark } from '../repair/damage/history.js';
import type { RepairProgress } from '../repair/damage/progress.js';
import { repairPhases } from '../repair/damage/status.js';
import { historyHeader } from '../repair/history/history-survey.js';
import { encodeRevisions, parseRange, revisionsPath } from '../repair/rebuild/revisions.js';
import type { Repair } from '../repair/repair.js';
import { type RepairReport, reportJson } from '../repair/report.js';
import { bodiless, bufferedSmall, pendingReceiver, type Serve } from './exchange.js';
import { errorResponse, type Handler, type HttpHead, type HttpResponse, jsonResponse, textType } from './message.js';
import type { Family, Sample } from './metrics/metrics-text.js';

const conflictText = 'the history of this member conflicts with that of another; an operator must decide';
const unavailable = errorResponse(503, 'this member is being repaired; use another one', { 'Retry-After': '1' });

type RepairStats = Pick<RepairProgress, 'status'> & {
  readonly counts: RepairProgress['counts'] | undefined;
  readonly hasDifferingFiles?: boolean;
};
type Route = readonly [string, Handler];

export const repairStatsOf = (directory: RepairDirectory | undefined): RepairStats => ({
  status: directory?.progress.status,
  counts: directory?.progress.counts,
  hasDifferingFiles: directory?.hasDifferingFiles === true,
});

/** Returns the repair metrics. Replacing a member that lost its disk counts as a repair too. */
export function repairFamilies(progress: RepairStats | undefined, server?: ServerCounters): readonly Family[] {
  const status = progress?.status?.phase === 'done' ? undefined : progress?.status;
  const phases = repairPhases.filter((phase) => phase !== 'done');
  return [
    {
      name: 'quorate_repair_in_progress',
      help: '1 while this member repairs itself, otherwise 0.',
      type: 'gauge',
      samples: () => [[{}, Number(status !== undefined || server?.replacing === 1)]],
    },
    {
      name: 'quorate_repair_phase',
      help: '1 if a repair is in the phase that the label names, otherwise 0.',
      type: 'gauge',
      samples: () => phases.map((phase) => [{ phase }, Number(status?.phase === phase)]),
    },
    {
      name: 'quorate_repair_received_bytes',
      help: "How much of a peer's database the current repair has received.",
      type: 'gauge',
      samples: () => [[{}, status?.receivedBytes ?? 0]],
    },
    {
      name: 'quorate_repair_differing_files',
      help: '1 while quarantined files may have acknowledged writes that the other members lack, otherwise 0.',
      type: 'gauge',
      samples: () => [[{}, Number(progress?.hasDifferingFiles === true)]],
    },
    {
      name: 'quorate_repairs_total',
      help: 'Repairs that this process has begun, by what was damaged.',
      type: 'counter',
      samples: () => [
        ...repairCauses.map((cause): Sample => [{ cause }, progress?.counts?.[cause] ?? 0]),
        [{ cause: 'lost-disk' }, server?.replacements ?? 0],
      ],
    },
  ];
}

/** GET describes this member. POST, with the id of a member as its body, sends the database to that member. */
export function repairPeerRoute(repair: Pick<Repair, 'describe' | 'sendDatabase'>): readonly [string, Handler] {
  const handler: Handler = ({ method, headers, body }, respond) => {
    const position = headers[historyHeader];
    const report = repair.describe(position === undefined ? undefined : parseHistoryMark(parseJson(position)));
    if (method === 'GET') return respond(jsonResponse(jsonText(reportJson(report))));
    if (method !== 'POST') return respond(errorResponse(405, 'Method Not Allowed', { Allow: 'GET, POST' }));
    if (headers['x-etcd-cluster-id'] !== idToHex(report.clusterId))
      return respond(errorResponse(412, 'cluster ID mismatch'));
    const to = idFromHex(text(body));
    if (to === undefined) return respond(errorResponse(400, 'the body must be the id of a member, in hex'));
    const isSending = repair.sendDatabase(to as MemberId);
    respond(isSending ? { status: 202, headers: {}, body: '' } : errorResponse(503, 'cannot send the database now'));
  };
  return [repairPath, handler];
}

/** POST, with a range in JSON as its body, returns the first page of the revisions in it. */
export function revisionsRoute(repair: Pick<Repair, 'describe' | 'revisions'>): Route {
  const handler: Handler = ({ method, headers, body }, respond) => {
    if (method !== 'POST') return respond(errorResponse(405, 'Method Not Allowed', { Allow: 'POST' }));
    if (headers['x-etcd-cluster-id'] !== idToHex(repair.describe().clusterId))
      return respond(errorResponse(412, 'cluster ID mismatch'));
    const found = repair.revisions(parseRange(parseJson(text(body))));
    const type = { 'Content-Type': 'application/octet-stream' };
    respond(found === undefined ? unavailable : { status: 200, headers: type, body: encodeRevisions(found) });
  };
  return [revisionsPath, handler];
}

/** Wraps routes that may read values, so that they respond with 503 if the member halts. */
export function withErrorBoundary(
  { mode, boundary }: { readonly mode: Mode; readonly boundary: ErrorBoundary },
  routes: Iterable<Route>,
): Route[] {
  return [...routes].map(([path, handler]) => [
    path,
    (request, respond) => {
      if (mode.current === 'halted') return respond(unavailable);
      const reject = () => respond(unavailable);
      boundary.listeners.add(reject);
      boundary.run(() =>
        handler(request, (response) => {
          boundary.listeners.delete(reject);
          respond(response);
        }),
      );
    },
  ]);
}

/** Wraps routes that are unavailable while a snapshot replaces the store. */
export const requireStore = (mode: Mode, routes: readonly Route[]): Route[] =>
  routes.map(([path, handler]) => [
    path,
    (request, respond) => (mode.current !== 'running' ? respond(unavailable) : handler(request, respond)),
  ]);

/** Serves the peer port while raft is stopped. */
export function stoppedPeerPort(repair: Pick<Repair, 'describe' | 'revisions'>): Serve {
  const revisions = bufferedSmall(revisionsRoute(repair)[1]);
  const others = bodiless(({ method, path }, respond) =>
    respond(
      method === 'GET' && path === repairPath ? jsonResponse(jsonText(reportJson(repair.describe()))) : unavailable,
    ),
  );
  return (exchange) => (exchange.head.path === revisionsPath ? revisions : others)(exchange);
}

/** Matches client API paths. Includes `/version`, which clients request before they choose an API. */
const apiPath = /^\/(v[23]|version$)/;

/** Serves the client and metrics ports during a repair. Reports not ready but alive, so that nothing restarts it. */
export function repairingPort(report: () => RepairReport, metrics: Serve, onReject = () => {}): Serve {
  // Many clients try another member only if the connection fails, as it does when etcd has stopped.
  const disconnect: Serve = (exchange) => {
    onReject();
    exchange.abort();
    return pendingReceiver;
  };
  const others = bodiless((request, respond) => respond(repairingResponse(request, report)));
  const serveOf = (path: string) => (path === '/metrics' ? metrics : apiPath.test(path) ? disconnect : others);
  return (exchange) => serveOf(exchange.head.path)(exchange);
}

function repairingResponse({ path, query }: HttpHead, report: () => RepairReport): HttpResponse {
  const textResponse = (status: number, body: string) => ({ status, headers: { 'Content-Type': textType }, body });
  const isDiverged = report().repair?.isDiverged === true;
  if (path === '/livez' || path.startsWith('/livez/')) return textResponse(200, 'ok\n');
  if (path === '/readyz' || path.startsWith('/readyz/'))
    return textResponse(503, `[-]repair failed: ${isDiverged ? conflictText : 'in progress'}\n`);
  if (path === '/health') {
    // Older liveness probes use this query.
    const isAlive = query.split('&').includes('serializable=true');
    return textResponse(
      isAlive ? 200 : 503,
      jsonText({
        health: String(isAlive),
        reason: isAlive ? '' : isDiverged ? 'HISTORY CONFLICT' : 'REPAIR IN PROGRESS',
      }),
    );
  }
  if (path !== repairPath) return isDiverged ? errorResponse(503, conflictText) : unavailable;
  // Nobody can log in now, so omit paths and addresses, and also the damage's error text, which contains them.
  const { repair, ...rest } = report();
  const redacted = repair && { ...repair, path: '', error: repair.failure, setAside: '' };
  return jsonResponse(jsonText(reportJson({ ...rest, members: [], connected: [], repair: redacted })));
}
