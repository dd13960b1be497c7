/**
 * Moves clients to other members, for `member drain`, `rebalance` and `clients close`. Nothing here is stored.
 *
 * A move has these steps, and a client loses something if any of them is changed:
 *
 * 1. Wait until the watchers have caught up, however long that takes. npm's etcd3 would skip their backlog.
 * 2. Send GOAWAY. Closing the socket would fail the writes in flight and the calls that wait for a lock.
 * 3. Send progress to the watchers that need it to resume.
 * 4. End the Watch and LeaseKeepAlive streams as unavailable.
 *
 * Go's client logs in for each stream that it opens, and a password takes about 70 ms to check. If hundreds of users came
 * at once, their keep-alives would wait behind those checks until the leases expired. So users move one after the other.
 * The clients of one user move together, because a member checks identical passwords only once.
 *
 * A member that wants no watches rejects only the first few streams of each connection, because a client that keeps
 * trying has no other member. Clients such as npm's etcd3 make a new connection for each attempt, so those that are not
 * known are rejected only in a drain's first seconds. A member never rejects another call, or a client with
 * one endpoint would lose its leases.
 */
import { Caller, tokenOf } from '../../auth/caller.js';
import { resumesWatches } from '../../diagnosis/clients.js';
import { errors } from '../../wire/errors.js';
import { ServerConnection } from '../../wire/grpc/server-connection.js';
import type { Call, Method } from '../../wire/grpc/service.js';
import type { WatchMethod } from '../watch.js';
import { type Connections, kindOf } from './connections.js';

const rejectionsMax = 3;
/** How long a drain waits for the next leader. etcd fails a login during the change, and Go's client then ends its watch. */
const handoverMsMax = 5000;
/** The pause after a drain has moved a user's clients, and the number of users in a round of `rebalance`. */
export const userPauseMs = 250;
export const usersPerRoundMax = 8;
/** How long a member rejects streams for one round of `rebalance`. It ends by itself, in case the tool does not return. */
export const roundMs = 5000;

/** A connection, or a watch stream of the JSON gateway. */
type Client = ServerConnection | Call;

export interface MoverDeps {
  readonly connections: Pick<Connections, 'open' | 'http1'>;
  readonly watch: Pick<WatchMethod, 'openStreams'>;
  /** Whether the leadership has yet to pass to another voter. */
  awaitsLeader(): boolean;
  /** The Watch method with its admission checks. */
  servedWatch(): Method;
  drainedChanged(isDrained: boolean): void;
  nowMs(): number;
}

export class Mover {
  readonly #deps: MoverDeps;
  /** The clients that wait for step 1 or for their turn, and why they are moved. */
  readonly #waiting = new Map<Client, 'drain' | 'close'>();
  #rejections = new WeakMap<object, number>();
  #isDrained = false;
  #fullUntilMs = Number.NEGATIVE_INFINITY;
  #handoverUntilMs = Number.NEGATIVE_INFINITY;
  /** When the last drain began to move clients. */
  #drainedMs = Number.NEGATIVE_INFINITY;
  #nextUserMs = Number.NEGATIVE_INFINITY;

  constructor(deps: MoverDeps) {
    this.#deps = deps;
  }

  get isDrained(): boolean {
    return this.#isDrained;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** The open watch streams, oldest first. */
  get streams(): Call[] {
    return Array.from(this.#deps.watch.openStreams, ({ call }) => call).filter(({ ended }) => !ended);
  }

  get movableStreams(): Call[] {
    return this.streams.filter(isMovable);
  }

  drain(): void {
    this.#setDrained(true);
    this.#drainedMs = this.#deps.nowMs();
    this.#handoverUntilMs = this.#drainedMs + handoverMsMax;
    for (const client of this.#clients()) if (!this.#waiting.has(client)) this.#waiting.set(client, 'drain');
    this.tick();
  }

  undrain(): void {
    this.#setDrained(false);
    for (const [client, reason] of this.#waiting) if (reason === 'drain') this.#waiting.delete(client);
  }

  #setDrained(isDrained: boolean): void {
    this.#rejections = new WeakMap();
    if (isDrained === this.#isDrained) return;
    this.#isDrained = isDrained;
    this.#deps.drainedChanged(isDrained);
  }

  /** Moves the client at this address. */
  close(address: string): void {
    const clients = this.#clients().filter((each) => (isConnection(each) ? each.info : each).peer === address);
    for (const client of clients) this.#waiting.set(client, 'close');
    this.tick();
    // Such a connection closes after its current response, which may be a watch stream that is still catching up.
    const http1 = [...this.#deps.connections.http1].filter(({ info }) => info.peer === address);
    for (const connection of http1) connection.closeWhenIdle();
  }

  /** Begins a round of `rebalance`. A full member rejects the new streams of clients that are known to resume. */
  beginRound(isFull: boolean): void {
    this.#rejections = new WeakMap();
    this.#fullUntilMs = this.#deps.nowMs() + (isFull ? roundMs : 0);
  }

  /**
   * Ends up to `count` movable streams that have caught up, and returns their number. It takes the oldest, because a
   * stream that came back in the last round may have no other member.
   */
  shed(count: number): number {
    const method = this.#deps.servedWatch();
    const [chosen, users] = [new Set<Call>(), new Set<string>()];
    for (const call of this.movableStreams) {
      if (chosen.size === count) break;
      const user = passwordUserOf(call.connection);
      if (method.isBehind?.(call) || (user !== undefined && users.size === usersPerRoundMax && !users.has(user)))
        continue;
      chosen.add(call);
      if (user !== undefined) users.add(user);
    }
    const staying = new Set(this.streams.filter((call) => !chosen.has(call)).map(({ connection }) => connection));
    for (const call of chosen) {
      // Behind a load balancer, only a new connection can reach another member.
      if (isConnection(call.connection) && !staying.has(call.connection)) this.#tryMove(call.connection);
      else endStream(call, method);
    }
    return chosen.size;
  }

  /** Rejects a new watch stream if its client should try another member. */
  rejectIfUnwanted(call: Call): boolean {
    const { connection } = call;
    const nowMs = this.#deps.nowMs();
    const isUnwanted = this.#isDrained
      ? resumesWatches(kindOf(call)) || nowMs < this.#drainedMs + roundMs
      : nowMs < this.#fullUntilMs && isMovable(call);
    if (!isUnwanted || connection === undefined) return false;
    const rejections = this.#rejections.get(connection) ?? 0;
    if (rejections >= rejectionsMax) return false;
    this.#rejections.set(connection, rejections + 1);
    call.fail(errors.movingClients.code, errors.movingClients.text);
    return true;
  }

  tick(): void {
    const nowMs = this.#deps.nowMs();
    if (nowMs < this.#handoverUntilMs && this.#deps.awaitsLeader()) {
      this.#drainedMs = nowMs;
      return;
    }
    let movingUser: string | undefined;
    for (const [client, reason] of this.#waiting) {
      const user = reason === 'drain' ? passwordUserOf(client) : undefined;
      const mustPause = user !== undefined && user !== movingUser && nowMs < this.#nextUserMs;
      if (mustPause || !this.#tryMove(client)) continue;
      this.#waiting.delete(client);
      if (user !== undefined) [movingUser, this.#nextUserMs] = [user, nowMs + userPauseMs];
    }
  }

  #clients(): Client[] {
    return [...this.#deps.connections.open, ...this.streams.filter(({ connection }) => !isConnection(connection))];
  }

  /** Returns false if the client is still behind. */
  #tryMove(client: Client): boolean {
    const streams = isConnection(client) ? streamsOf(client) : [{ call: client, method: this.#deps.servedWatch() }];
    if (streams.some(({ call, method }) => !call.ended && method.isBehind?.(call))) return false;
    if (isConnection(client)) client.goAway(this.#deps.nowMs());
    for (const { call, method } of streams) endStream(call, method);
    return true;
  }
}

const isConnection = (client: unknown): client is ServerConnection => client instanceof ServerConnection;

/** The user who must log in again if this connection of Go's client is moved. Other clients keep their tokens. */
function passwordUserOf(client: unknown): string | undefined {
  if (!isConnection(client) || !(client.client instanceof Caller)) return undefined;
  const { source, username } = client.client;
  const logsIn = source === 'token' && username !== '' && streamsOf(client).some(({ call }) => kindOf(call) === 'go');
  return logsIn ? username : undefined;
}

/** If another member rejects a token, the proxy passes the move on to its own client, which may be of any kind. */
function isMovable(call: Call): boolean {
  const kind = kindOf(call);
  return isConnection(call.connection) && resumesWatches(kind) && !(kind === 'proxy' && tokenOf(call) !== undefined);
}

/** Watch and LeaseKeepAlive are the only bidirectional methods. */
const streamsOf = ({ http2 }: ServerConnection) =>
  [...http2.all()].flatMap((call) => (call.method?.kind === 'bidi' ? { call, method: call.method } : []));

function endStream(call: Call, method: Method): void {
  if (call.ended) return;
  method.beforeEnd?.(call);
  call.fail(errors.movingClients.code, errors.movingClients.text);
  method.canceled?.(call, true);
}
