/** What a member reports about its clients, and the decisions of `quoratectl rebalance`. */

/** `go` is etcd's Go client, `proxy` our gRPC proxy, `json` a client of the JSON gateway, and `v2` one of the v2 API. */
export type ClientKind = 'go' | 'quorate' | 'proxy' | 'json' | 'v2' | 'other';

/** Whether a client is known to resume its watches. python-etcd3 never does, and npm's etcd3 not with an old token. */
export const resumesWatches = (kind: ClientKind): boolean => kind === 'go' || kind === 'quorate' || kind === 'proxy';

export type ClientConnection = {
  readonly address: string;
  /** The user of its latest request, or the name in its certificate. */
  readonly user: string;
  readonly kind: ClientKind;
  /** Its `user-agent` header. */
  readonly agent: string;
  readonly ageSeconds: number;
  /** The client has been told to reconnect, and the connection ends with its last call. */
  readonly isClosing: boolean;
  /** Watch streams, each of which carries any number of watches. */
  readonly streams: number;
  readonly watches: number;
  /** The leases that it has granted or renewed within their TTL. Null on a Unix socket, where clients have no address. */
  readonly leases: number | null;
  /** Its busiest methods. On a busy member, the rates are estimated from a sample. */
  readonly methods: readonly { readonly name: string; readonly perSecond: number }[];
};

export type ClientsSummary = {
  /** In hex. */
  readonly id: string;
  readonly isDrained: boolean;
  readonly isLeader: boolean;
  readonly streams: number;
  /** The streams of clients that are known to resume. */
  readonly movableStreams: number;
  /** Connections and streams that have yet to be moved. */
  readonly waiting: number;
  /** The IDs of the members that it is not connected to. */
  readonly unreached: readonly string[];
};

export type ClientsReport = ClientsSummary & {
  /** The busiest first. */
  readonly connections: readonly ClientConnection[];
  /** The number of connections that the limit has left out. */
  readonly omitted: number;
};

/** Such as `go`, `json (Patroni/4.1.0)`, or `grpc-python/1.62.0` for a client that is known only by its header. */
export function clientText({ kind, agent }: ClientConnection): string {
  const [program] = agent.split(' ');
  if (kind === 'other') return program || '-';
  return (kind === 'json' || kind === 'v2') && program ? `${kind} (${program})` : kind;
}

export const methodsText = ({ methods }: ClientConnection): string =>
  methods.map(({ name, perSecond }) => `${name} ${perSecond < 10 ? perSecond : Math.round(perSecond)}/s`).join(', ');

export const sumOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0);

/** Whether each count is within 10 % of the mean, or as close to it as whole streams allow. */
export function isEven(streams: readonly number[]): boolean {
  const total = sumOf(streams);
  // Scaled by the number of members, so that the comparison is exact.
  const distances = streams.map((count) => Math.abs(count * streams.length - total));
  return distances.every((distance) => 10 * distance <= total || distance < streams.length);
}

/**
 * Whether a round has lost streams. Clients also close streams by themselves, so a few that are missing prove nothing.
 * `moved` streams have ended between the two counts.
 */
export const hasLostStreams = (before: readonly number[], moved: number, after: readonly number[]): boolean =>
  moved > 0 && 4 * (sumOf(before) - sumOf(after)) >= moved;

/** Whether `doctor` should suggest `rebalance`. Clients choose members at random, so small differences are normal. */
export function isSkewed(streams: readonly number[]): boolean {
  const spread = Math.max(...streams) - Math.min(...streams);
  return spread >= 20 && spread * streams.length >= sumOf(streams);
}

export interface MoveOrder {
  /** How many streams the member ends. */
  readonly move: number;
  /** The member has its share, so it rejects new streams while the others move. */
  readonly isFull: boolean;
}

/** Plans one round: an order for each member. The fullest members keep the remainder, so that the fewest streams move. */
export function planRebalance(streams: readonly number[]): MoveOrder[] {
  const total = sumOf(streams);
  const fullestFirst = streams.map((count, at) => ({ count, at })).sort((a, b) => b.count - a.count);
  return streams.map((count, at) => {
    const rank = fullestFirst.findIndex((each) => each.at === at);
    const share = Math.floor(total / streams.length) + Number(rank < total % streams.length);
    return { move: Math.max(0, count - share), isFull: count >= share };
  });
}
