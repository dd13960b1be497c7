/**
 * Describes the clients that are connected to this member. A gRPC or JSON request pays nothing for this: a connection's
 * program is noted when its user is identified, and its methods are counted from the meter's sample.
 */
import { Caller } from '../../auth/caller.js';
import type { ClientConnection, ClientKind } from '../../diagnosis/clients.js';
import type { ConnectionInfo } from '../../wire/connection-info.js';
import { ServerConnection } from '../../wire/grpc/server-connection.js';
import type { Call } from '../../wire/grpc/service.js';
import type { WatchMethod } from '../watch.js';

const agentLengthMax = 100;
const methodsMax = 3;
/** The address that all clients of a Unix socket have. */
const unixPeer = '@';
/** Rates cover the previous period and the current one. */
const periodMs = 10_000;

type Headers = Pick<Call, 'metadata'>;
/** A gRPC call, a call of the JSON gateway, or the credentials of any other request. */
type Request = Headers & Pick<Call, 'connection' | 'httpConnection'>;
type V2Head = { readonly connection?: object; readonly headers: Readonly<Record<string, string | undefined>> };

/** An HTTP/1 connection to a client port. */
export interface Http1Client {
  readonly info: ConnectionInfo;
  readonly openedMs: number;
  readonly isClosing: boolean;
  /** The `user-agent` header of its latest request. */
  readonly agent: string;
  closeWhenIdle(): void;
}

/**
 * Other programs on grpc-go than etcd's client may not resume their watches. That client sends `client-api-version`,
 * except in kube-apiserver, which is known by `hasleader`.
 */
export function kindOf(call: Headers): ClientKind {
  const agent = call.metadata('user-agent') ?? '';
  if (agent.startsWith('quorate-client/')) return 'quorate';
  if (agent.startsWith('quorate-proxy/')) return 'proxy';
  const isForEtcd = (call.metadata('client-api-version') ?? call.metadata('hasleader')) !== undefined;
  if (agent.includes('grpc-go/') && isForEtcd) return 'go';
  return 'other';
}

class Activity {
  /** The user of the latest HTTP request. A gRPC connection keeps its own. */
  user = '';
  /** The number of the period that `current` counts. */
  period = 0;
  current = new Map<string, number>();
  previous = new Map<string, number>();

  constructor(
    readonly kind: ClientKind,
    readonly agent: string,
  ) {}

  count(method: string, weight: number, nowMs: number): void {
    this.advance(nowMs);
    this.current.set(method, (this.current.get(method) ?? 0) + weight);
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
  readonly v2Watchers: () => Iterable<{ readonly connection?: object | undefined }>;
  /** Counts the leases that each address has granted or renewed last. */
  leasesByAddress(): ReadonlyMap<string, number>;
  nowMs(): number;
}

export class Connections {
  /** The gRPC server and the HTTP/1 servers add and remove their connections. */
  readonly open = new Set<ServerConnection>();
  readonly http1 = new Set<Http1Client>();
  readonly #activities = new WeakMap<object, Activity>();
  readonly #deps: ConnectionsDeps;

  constructor(deps: ConnectionsDeps) {
    this.#deps = deps;
  }

  /** Notes which program and which user have made a call. */
  identified(call: Request, user: string): void {
    const activity = this.#activityOf(call);
    if (activity !== undefined) activity.user = user;
  }

  /** Counts a call as `weight` requests. */
  count(call: Request & Pick<Call, 'path'>, weight: number): void {
    this.#activityOf(call)?.count(call.path, weight, this.#deps.nowMs());
  }

  /** Notes a request to the v2 API, and counts it as `weight` requests. */
  noteV2({ connection, headers }: V2Head, user: string, method: string, weight: number): void {
    if (connection === undefined) return;
    const activity = this.#activities.get(connection) ?? this.#begin(connection, 'v2', headers['user-agent'] ?? '');
    activity.user = user;
    if (weight > 0) activity.count(method, weight, this.#deps.nowMs());
  }

  #activityOf(call: Request): Activity | undefined {
    const connection = call.connection ?? call.httpConnection;
    if (connection === undefined) return undefined;
    const known = this.#activities.get(connection);
    return known ?? this.#begin(connection, call.connection === undefined ? 'json' : kindOf(call), agentOf(call));
  }

  #begin(connection: object, kind: ClientKind, agent: string): Activity {
    const activity = new Activity(kind, agent);
    this.#activities.set(connection, activity);
    return activity;
  }

  list(): ClientConnection[] {
    const nowMs = this.#deps.nowMs();
    const leases = this.#deps.leasesByAddress();
    const rows = new Map<object | undefined, Row>();
    for (const connection of [...this.open, ...this.http1]) {
      const { info, openedMs } = connection;
      const activity = this.#activities.get(connection);
      const isHttp2 = connection instanceof ServerConnection;
      const caller = isHttp2 && connection.client instanceof Caller ? connection.client : undefined;
      rows.set(connection, {
        address: info.peer,
        ageSeconds: Math.max(0, Math.floor((nowMs - openedMs) / 1000)),
        leases: info.peer === unixPeer ? null : (leases.get(info.peer) ?? 0),
        user: (caller?.username ?? activity?.user) || info.commonName || '',
        kind: activity?.kind ?? 'other',
        agent: (isHttp2 ? (activity?.agent ?? '') : connection.agent).slice(0, agentLengthMax),
        isClosing: isHttp2 ? !connection.http2.open : connection.isClosing,
        streams: 0,
        watches: 0,
        methods: activity === undefined ? [] : busiestMethods(activity, openedMs, nowMs),
      });
    }
    for (const { call, stream } of this.#deps.watch.openStreams) {
      const row = rows.get(call.connection ?? call.httpConnection);
      if (call.ended || row === undefined) continue;
      // Other calls of the same client may lack the headers that identify it.
      if (call.connection !== undefined) row.kind = kindOf(call);
      else if (row.kind === 'other') row.kind = 'json';
      row.streams++;
      row.watches += stream.watchers.size;
    }
    for (const { connection } of this.#deps.v2Watchers()) {
      const row = rows.get(connection);
      if (row !== undefined) row.watches++;
    }
    return [...rows.values()];
  }
}

type Row = { -readonly [Field in keyof ClientConnection]: ClientConnection[Field] };

const agentOf = (call: Headers): string => call.metadata('user-agent') ?? call.metadata('grpcgateway-user-agent') ?? '';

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
