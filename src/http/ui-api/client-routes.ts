/**
 * The routes that list and move this member's clients. All of them need root. None is forwarded, so each member checks
 * the caller's own login.
 */
import { idToHex, type MemberId } from '../../base/ids.js';
import type { JsonOut } from '../../base/text/json.js';
import type { ClientConnection, ClientsReport, ClientsSummary } from '../../diagnosis/clients.js';
import type { Connections } from '../../rpc/clients/connections.js';
import type { Mover } from '../../rpc/clients/mover.js';
import type { ViewDeps } from './view-deps.js';

export interface ClientSources {
  readonly connections: Connections;
  readonly mover: Mover;
}

type Member = Pick<ViewDeps, 'member' | 'members' | 'peers'>;
export type Result = { readonly json: JsonOut } | { readonly status: number; readonly error: string };

/** The size of the dashboard's list, and the most that a tool gets. A member may have 100,000 connections. */
export const connectionsDefault = 100;
const connectionsMax = 10_000;

function summaryOf({ mover }: ClientSources, { member, members, peers }: Member): ClientsSummary {
  const isReached = (id: MemberId) => id === member.memberId || peers.activeSinceMs(id) !== undefined;
  return {
    id: idToHex(member.memberId),
    isDrained: mover.isDrained,
    isLeader: member.leader === member.memberId,
    streams: mover.streams.length,
    movableStreams: mover.movableStreams.length,
    waiting: mover.waiting,
    unreached: members.list().flatMap(({ id }) => (isReached(id) ? [] : idToHex(id))),
  };
}

export function clientsReport(sources: ClientSources, deps: Member, limit: number): ClientsReport {
  const loadOf = ({ watches, leases, methods }: ClientConnection) =>
    watches + (leases ?? 0) + (methods[0]?.perSecond ?? 0);
  const all = sources.connections.list().sort((a, b) => loadOf(b) - loadOf(a));
  return { ...summaryOf(sources, deps), connections: all.slice(0, limit), omitted: Math.max(0, all.length - limit) };
}

/** `GET /quorate/connections`. With `address`, it lists only that client, and with `summary`, none. */
function ownConnections(sources: ClientSources, deps: Member, query: URLSearchParams): JsonOut {
  if (query.has('summary')) return summaryOf(sources, deps);
  const address = query.get('address');
  if (address === null) return clientsReport(sources, deps, connectionsMax);
  const connections = sources.connections.list().filter((each) => each.address === address);
  return { ...summaryOf(sources, deps), connections, omitted: 0 };
}

/** Each returns the fields that it adds to the summary, or why the request is invalid. */
const actions = {
  drain: ({ mover }) => {
    mover.drain();
    return {};
  },
  undrain: ({ mover }) => {
    mover.undrain();
    return {};
  },
  close: ({ mover, connections }, query) => {
    const address = query.get('address');
    if (address === null) return 'address is missing';
    const closed = connections.list().filter((each) => each.address === address).length;
    if (closed > 1) return `${closed} connections have this address, so none was closed`;
    mover.close(address);
    return { closed };
  },
  rebalance: ({ mover }, query) => {
    const [move, full] = [query.get('move') ?? '', query.get('full') ?? ''];
    if (!/^\d+$/.test(move)) return 'move is not a number';
    if (full !== 'true' && full !== 'false') return 'full must be true or false';
    mover.beginRound(full === 'true');
    return { moved: mover.shed(Number(move)) };
  },
} satisfies Record<string, (sources: ClientSources, query: URLSearchParams) => Record<string, number> | string>;

export type ClientAction = keyof typeof actions;
export const clientActions = Object.keys(actions) as ClientAction[];
export const connectionsPath = '/quorate/connections';

/** An action needs `member=ID`, so that no load balancer chooses the member that it acts on. */
export function checkMember({ member }: Pick<ViewDeps, 'member'>, query: URLSearchParams): Result | undefined {
  const id = idToHex(member.memberId);
  if (query.get('member') === id) return undefined;
  return { status: 409, error: `the parameter member must be this member's ID, ${id}` };
}

/** Serves a list or an action. */
export function serveClients(
  action: ClientAction | 'list',
  sources: ClientSources,
  deps: Member,
  queryText: string,
): Result {
  const query = new URLSearchParams(queryText);
  const rejection = action === 'list' && !query.has('member') ? undefined : checkMember(deps, query);
  if (rejection !== undefined) return rejection;
  if (action === 'list') return { json: ownConnections(sources, deps, query) };
  const fields = actions[action](sources, query);
  if (typeof fields === 'string') return { status: 400, error: fields };
  return { json: { ...summaryOf(sources, deps), ...fields } };
}
