/**
 * `/health`, `/livez` and `/readyz`: whether this member is healthy, alive and ready.
 *
 * `/health` is the older endpoint of etcd, and returns a JSON object. The other two run lists of named checks, and each
 * check also has a path of its own.
 */
import type { Logger } from '../base/logger.js';
import { alarmName, type HealthProbe } from './health-probe.js';
import {
  errorResponse,
  type Handler,
  type HttpRequest,
  type HttpResponse,
  methodNotAllowed,
  type Respond,
  textType,
} from './message.js';
import type { Family, Sample } from './metrics/metrics-text.js';

/** Calls `done` once, with the error if there is one. */
type Check = (probe: HealthProbe, done: (error: string | undefined) => void) => void;

const serializableRead: Check = (probe, done) => probe.read('serializable', done);
/** Everything that needs the leader is in this check, so `?exclude=linearizable_read` makes /readyz local. */
const linearizableRead: Check = (probe, done) =>
  probe.read('linearizable', (error) => (error === undefined ? probe.probeLeader(done) : done(error)));
const dataCorruption: Check = (probe, done) => {
  const corrupt = probe.alarms().some((alarm) => alarmName(alarm) === 'CORRUPT');
  done(corrupt ? 'alarm activated: CORRUPT' : undefined);
};
const nonLearner: Check = (probe, done) => done(probe.isLearner() ? 'not supported for learner' : undefined);

type CheckList = readonly (readonly [name: string, check: Check])[];
const checksByEndpoint = {
  livez: [['serializable_read', serializableRead]],
  readyz: [
    ['data_corruption', dataCorruption],
    ['serializable_read', serializableRead],
    ['linearizable_read', linearizableRead],
    ['non_learner', nonLearner],
  ],
} as const satisfies Record<string, CheckList>;

/** This check exists only while it fails, so that `/readyz?verbose` otherwise prints the same as etcd's. */
const drainedChecks: CheckList = [['not_drained', (_, done) => done('the member is drained')]];

/** Results of all checks so far, for `/metrics`. */
export class HealthCounters {
  successes = 0;
  failures = 0;
  /** By endpoint and check: `readyz data_corruption`. */
  readonly checks = new Map<string, { successes: number; errors: number; last: 0 | 1 }>();

  count(kind: string, name: string, ok: boolean): void {
    const key = `${kind} ${name}`;
    const counts = this.checks.get(key) ?? { successes: 0, errors: 0, last: 0 };
    if (ok) counts.successes++;
    else counts.errors++;
    counts.last = ok ? 1 : 0;
    this.checks.set(key, counts);
  }
}

export type HealthDeps = { readonly probe: HealthProbe; readonly counters: HealthCounters; readonly log: Logger };

export function healthRoutes(deps: HealthDeps): readonly (readonly [path: string, handler: Handler])[] {
  const routes: (readonly [string, Handler])[] = [['/health', healthHandler(deps)]];
  for (const [kind, list] of Object.entries<CheckList>(checksByEndpoint)) {
    routes.push([`/${kind}`, checksHandler(deps, kind, list, true)]);
    for (const each of list) routes.push([`/${kind}/${each[0]}`, checksHandler(deps, kind, [each], false)]);
  }
  return routes;
}

function healthHandler({ probe, counters, log }: HealthDeps): Handler {
  const finish = (reason: string, respond: Respond) => {
    const ok = reason === '';
    const body = JSON.stringify({ health: String(ok), reason });
    if (ok) {
      counters.successes++;
      return respond({ status: 200, headers: { 'Content-Type': textType }, body });
    }
    counters.failures++;
    log.warn('/health error', { output: body, 'status-code': 503 });
    respond(errorResponse(503, body));
  };
  return (request, respond) => {
    if (request.method !== 'GET') {
      log.warn('/health error', { 'status-code': 405 });
      return respond(methodNotAllowed);
    }
    const query = new URLSearchParams(request.query);
    const excluded = new Set(query.getAll('exclude'));
    const raised = probe.alarms().find((alarm) => !excluded.has(alarmName(alarm)));
    if (raised !== undefined) return finish(`ALARM ${alarmLabel(alarmName(raised))}`, respond);
    const serializable = query.get('serializable') === 'true';
    if (!serializable && !probe.hasLeader()) return finish('RAFT NO LEADER', respond);
    probe.read(serializable ? 'serializable' : 'linearizable', (error) => {
      finish(error === undefined ? '' : `RANGE ERROR:${error}`, respond);
    });
  };
}

const alarmLabel = (name: string): string => (name === 'NOSPACE' || name === 'CORRUPT' ? name : 'UNKNOWN');

/** `isRootPath` is true for the path that runs all checks. Only that path lets clients exclude some. */
function checksHandler(deps: HealthDeps, kind: string, list: CheckList, isRootPath: boolean): Handler {
  const { probe, counters, log } = deps;
  return (request, respond) => {
    if (request.method !== 'GET') {
      log.warn('Health request error', { path: request.path, 'status-code': 405 });
      return respond(methodNotAllowed);
    }
    const query = new URLSearchParams(request.query);
    const extra = kind === 'readyz' && probe.isDrained?.() === true ? drainedChecks : [];
    const selected = isRootPath ? withoutExcluded([...list, ...extra], query, log) : list;
    const errors: (string | undefined)[] = selected.map(() => undefined);
    let waiting = selected.length;
    const finish = () => respond(checksResponse(request, query.has('verbose'), reportOf(selected, errors), log));
    if (waiting === 0) return finish();
    for (const [i, [name, check]] of selected.entries()) {
      check(probe, (error) => {
        errors[i] = error;
        counters.count(kind, name, error === undefined);
        if (--waiting === 0) finish();
      });
    }
  };
}

type Report = { readonly ok: boolean; readonly lines: string };

function reportOf(list: CheckList, errors: readonly (string | undefined)[]): Report {
  const lines = list.map(([name], i) => {
    const error = errors[i];
    return error === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${error}\n`;
  });
  return { ok: errors.every((error) => error === undefined), lines: lines.join('') };
}

function checksResponse(request: HttpRequest, verbose: boolean, report: Report, log: Logger): HttpResponse {
  if (!report.ok) {
    log.error('Health check error', { path: request.path, reason: report.lines, 'status-code': 503 });
    return errorResponse(503, report.lines);
  }
  const headers = { 'Content-Type': textType, 'X-Content-Type-Options': 'nosniff' };
  return { status: 200, headers, body: `${verbose ? report.lines : ''}ok\n` };
}

function withoutExcluded(list: CheckList, query: URLSearchParams, log: Logger): CheckList {
  const excluded = new Set(query.getAll('exclude').filter((name) => name !== ''));
  const included = list.filter(([name]) => !excluded.delete(name));
  if (excluded.size > 0) {
    const missing = [...excluded].map((name) => `"${name}"`).join(',');
    log.warn('some health checks cannot be excluded', { 'missing-health-checks': missing });
  }
  return included;
}

export function healthFamilies(counters: HealthCounters): readonly Family[] {
  const split = (key: string) => {
    const [type = '', name = ''] = key.split(' ');
    return { type, name };
  };
  return [
    {
      name: 'etcd_server_health_success',
      help: 'The total number of successful health checks',
      type: 'counter',
      samples: () => [[{}, counters.successes]],
    },
    {
      name: 'etcd_server_health_failures',
      help: 'The total number of failed health checks',
      type: 'counter',
      samples: () => [[{}, counters.failures]],
    },
    {
      name: 'etcd_server_healthcheck',
      help: 'The result of each kind of healthcheck.',
      type: 'gauge',
      samples: () => [...counters.checks].map(([key, check]): Sample => [split(key), check.last]),
    },
    {
      name: 'etcd_server_healthchecks_total',
      help: 'The total number of each kind of healthcheck.',
      type: 'counter',
      samples: () =>
        [...counters.checks].flatMap(([key, check]): Sample[] => {
          const samples: Sample[] = [];
          if (check.successes > 0) samples.push([{ ...split(key), status: 'success' }, check.successes]);
          if (check.errors > 0) samples.push([{ ...split(key), status: 'error' }, check.errors]);
          return samples;
        }),
    },
  ];
}
