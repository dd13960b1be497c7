/**
 * Describes the clients that are connected to this member. A request pays nothing for this: a connection's program is
 * noted when its user is identified, and its methods are counted from the meter's sample.
 *
 * The list has every HTTP/2 connection, and every watch stream of the JSON gateway. Other HTTP requests are too short.
 */
import { Caller } from '../../auth/caller.js';
import type { ClientConnection, ClientKind } from '../../diagnosis/clients.js';
import { ServerConnection } from '../../wire/grpc/server-connection.js';
import type { Call } from '../../wire/grpc/service.js';
import type { WatchMethod } from '../watch.js';

const agentLengthMax = 100;
const methodsMax = 3;
/** Rates cover the previous period and the current one. */
const periodMs = 10_000;

type Headers = Pick<Call, 'metadata'>;

/**
 * Other programs on grpc-go than etcd's client may not resume their watches. That client sends `client-api-version`,
 * except in kube-apiserver, which is known by `hasleader`.
 */
export function kindOf(call: Headers): ClientKind {
  const agent = call.metadata('user-agent') ?? '';
  if (agent.startsWith('quorate-client/')) return 'quorate';
  const isForEtcd = (call.metadata('client-api-version') ?? call.metadata('hasleader')) !== undefined;
  if (agent.includes('grpc-go/') && isForEtcd) return 'go';
  return 'other';
}

class Activity {
  readonly agent: string;
  readonly kind: ClientKind;
  /** The number of the period that `current` counts. */
  period = 0;
  current = new Map<string, number>();
  previous = new Map<string, number>();

  constructor(firstCall: Headers) {
    this.agent = agentOf(firstCall);
    this.kind = kindOf(firstCall);
  }

  advance(nowMs: number): void {
    const period = Math.floor(nowMs / periodMs);
    if (period === this.period) return;
    this.previous = period === this.period + 1 ? this.current : new Map();
    this.current = new Map();
    this.period = period;
  }
}

export interface ConnectionsDeps {
  readonly watch: Pick<WatchMethod, 'openStreams'>;
  /** Counts the leases that each address has granted or renewed last. */
  leasesByAddress(): ReadonlyMap<string, number>;
  nowMs(): number;
}

export class Connections {
  /** The gRPC server adds and removes its connections. */
  readonly open = new Set<ServerConnection>();
  readonly #activities = new WeakMap<object, Activity>();
  readonly #deps: ConnectionsDeps;

  constructor(deps: ConnectionsDeps) {
    this.#deps = deps;
  }

  /** Notes which program has made the call, and counts it as `weight` requests. */
  note(call: Headers & Partial<Pick<Call, 'connection' | 'path'>>, weight: number): void {
    const { connection, path } = call;
    if (connection === undefined || path === undefined) return;
    let activity = this.#activities.get(connection);
    if (activity === undefined) {
      activity = new Activity(call);
      this.#activities.set(connection, activity);
    }
    if (weight === 0) return;
    activity.advance(this.#deps.nowMs());
    activity.current.set(path, (activity.current.get(path) ?? 0) + weight);
  }

  list(): ClientConnection[] {
    const nowMs = this.#deps.nowMs();
    const leases = this.#deps.leasesByAddress();
    const common = (address: string, openedMs: number) => ({
      address,
      ageSeconds: Math.floor((nowMs - openedMs) / 1000),
      leases: leases.get(address) ?? 0,
    });
    const rows = new Map<object, ClientConnection>();
    for (const connection of this.open) {
      const { info, client, openedMs, http2 } = connection;
      const activity = this.#activities.get(connection);
      rows.set(connection, {
        ...common(info.peer, openedMs),
        user: (client instanceof Caller && client.username) || info.commonName || '',
        kind: activity?.kind ?? 'other',
        agent: activity?.agent ?? '',
        isClosing: !http2.open,
        streams: 0,
        watches: 0,
        methods: activity === undefined ? [] : busiestMethods(activity, openedMs, nowMs),
      });
    }
    for (const { call, stream, caller, openedMs } of this.#deps.watch.openStreams) {
      if (call.ended) continue;
      const owner = call.connection instanceof ServerConnection ? call.connection : call;
      const row = rows.get(owner) ?? {
        ...common(call.peer, openedMs),
        user: caller?.username ?? '',
        kind: 'json',
        agent: agentOf(call),
        isClosing: false,
        streams: 0,
        watches: 0,
        methods: [],
      };
      const kind = row.kind === 'other' ? kindOf(call) : row.kind;
      rows.set(owner, { ...row, kind, streams: row.streams + 1, watches: row.watches + stream.watchers.size });
    }
    return [...rows.values()];
  }
}

const agentOf = (call: Headers): string =>
  (call.metadata('user-agent') ?? call.metadata('grpcgateway-user-agent') ?? '').slice(0, agentLengthMax);

function busiestMethods(activity: Activity, openedMs: number, nowMs: number): ClientConnection['methods'] {
  activity.advance(nowMs);
  const { current, previous, period } = activity;
  const seconds = Math.max(1, (nowMs - Math.max(openedMs, (period - 1) * periodMs)) / 1000);
  return [...new Set([...current.keys(), ...previous.keys()])]
    .map((path) => ({
      name: path.slice(path.lastIndexOf('/') + 1),
      perSecond: Math.round((100 * ((current.get(path) ?? 0) + (previous.get(path) ?? 0))) / seconds) / 100,
    }))
    .sort((a, b) => b.perSecond - a.perSecond)
    .slice(0, methodsMax);
}
