/**
 * A simulated cluster with the programs that use it: the real client, recipes and proxy services, on virtual time.
 *
 *     await Deployment.run(seed, {}, async (deployment) => {
 *       const { etcd } = deployment.client();
 *       ...
 *     });
 *
 * The cluster's checkers run throughout, and inspect every member at the end.
 */

import type { HostPort } from '../../base/addresses/urls.js';
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import type { MemberId } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import { Channel } from '../../client/channel/channel.js';
import { type ConnectOptions, connect, type Etcd, retry } from '../../client/index.js';
import { Http2Socket } from '../../net/http2-socket.js';
import { Turn } from '../../net/turn.js';
import { proxyServices } from '../../proxy/grpc/services.js';
import { upstreamLimits } from '../../proxy/grpc/upstream.js';
import type { Rule } from '../../quotas/rules.js';
import { createGrpcServer } from '../../wire/grpc/server.js';
import { ChunkPool } from '../../wire/http2/output.js';
import { assert } from '../checkers/checker.js';
import { startedWallMs } from '../machine/host.js';
import { ScriptedCluster, type ScriptedClusterOptions } from '../runs/scripted-cluster.js';
import { MemberPort, type SeenRequest } from './member-port.js';
import { Program, Runtime, sleep } from './runtime.js';
import { Downlink, Path, SimSocket } from './sockets.js';

const runMsMax = 600_000;
const root = { user: 'root', password: 'secret' };

export interface DeploymentOptions {
  readonly size?: number;
  /** Adds a member that does not vote. It is the last of `members`. */
  readonly learner?: 'plain' | 'replica' | undefined;
  /** Turns authentication on, with tokens that expire after this long without use. */
  readonly tokenLifetimeMs?: number | undefined;
  readonly hasQuotas?: boolean;
  readonly progressNotifyMs?: number;
  readonly concurrentStreamsMax?: number;
}

export interface Server {
  /** Returns false if the connection is refused. */
  accept(socket: SimSocket): boolean;
}

/** A client or a proxy, and its path to each of its endpoints. */
export interface PathOwner {
  readonly paths: ReadonlyMap<Server, Path>;
}

export interface Client extends PathOwner {
  readonly etcd: Etcd;
}

export interface ClientOptions extends Omit<ConnectOptions, 'prefer'> {
  readonly prefer?: Server | undefined;
}

export class Deployment {
  readonly random: Random;
  readonly runtime: Runtime;
  readonly members: MemberPort[];
  /** Every request that has reached a member. */
  readonly requests: SeenRequest[] = [];
  /** A checksum of all bytes on the clients' connections, and of when they were sent. */
  digest = 0;
  readonly #routes: { readonly server: Server; readonly path: Path }[] = [];
  readonly #closeables: { close(): unknown }[] = [];
  /** The program that runs the proxies and the server end of every connection. It is never paused. */
  readonly #serverProgram: Program;
  #auth: ConnectOptions['auth'];
  #failure: { readonly cause: unknown } | undefined;

  /** Throws if `script` does, or if a member breaks a rule. Resolves to the digest. */
  static async run(seed: number, options: DeploymentOptions, script: (deployment: Deployment) => Promise<void>) {
    const { size = 3, tokenLifetimeMs = 300_000, hasQuotas } = options;
    const source: Deployment['quotas'] = { rules: [], fault: undefined };
    const settings: ScriptedClusterOptions = {
      size,
      snapshotCount: 200,
      member: { tokenLifetimeMs, strictReconfigCheck: false },
      world: {
        blockBytes: 4096,
        fileBytes: 1 << 18,
        segmentBytes: 1 << 17,
        progressNotifyMs: options.progressNotifyMs ?? 600_000,
        concurrentStreamsMax: options.concurrentStreamsMax ?? Number.POSITIVE_INFINITY,
        quotas: hasQuotas ? { source } : undefined,
      },
    };
    const deployment = new Deployment(seed, await ScriptedCluster.start(seed, settings), source);
    using _runtime = deployment.runtime;
    await deployment.#drive(async () => {
      await deployment.#setUp(options, settings);
      await script(deployment);
      await deployment.#tearDown();
    });
    await deployment.cluster.end();
    return deployment.digest;
  }

  private constructor(
    seed: number,
    readonly cluster: ScriptedCluster,
    /** The quotas of all members, if the deployment has `hasQuotas`. */
    readonly quotas: { rules: readonly Rule[]; readonly fault: undefined },
  ) {
    const { schedule, machines } = cluster;
    this.random = cluster.random.fork();
    // Start each seed's clock later than the previous seed's, because recipes remember the last time that they stored.
    const originMs = startedWallMs + (seed % 1_000_000) * runMsMax;
    this.runtime = new Runtime({ schedule, originMs, random: this.random.fork(), connect: (to) => this.#dial(to) });
    this.#serverProgram = new Program(this.runtime);
    this.members = machines.map((machine) => new MemberPort(machine, schedule, this.requests));
    cluster.onActivity = (machine) => this.members[machines.indexOf(machine)]?.flush();
  }

  get nowMs(): number {
    return this.cluster.schedule.nowMs;
  }

  /** What the cluster has committed, according to the checker. */
  get model() {
    return this.cluster.checker.model;
  }

  /** Undefined if no member considers itself the leader. */
  get leader(): MemberPort | undefined {
    const hasLeader = this.members.some(({ machine }) => machine.host?.assembled.member.isLeader);
    return hasLeader ? this.members.find(({ machine }) => machine === this.cluster.leader) : undefined;
  }

  /** Starts `work` in a program. The run fails if it rejects. */
  spawn(work: () => Promise<unknown>, program = this.runtime.current): void {
    program.after(0, () => void work().catch((cause: unknown) => this.fail(cause)));
  }

  fail(cause: unknown): void {
    this.#failure ??= { cause };
  }

  /** Creates a client, which tries its endpoints in the given order. */
  client(servers: readonly Server[] = this.members, { prefer, ...options }: ClientOptions = {}): Client {
    const paths = this.#pathsTo(servers);
    const defaults = { order: 'given', auth: this.#auth, prefer: prefer && paths.get(prefer)?.url } as const;
    const etcd = connect(urlsOf(paths), { ...defaults, ...options });
    this.#closeables.push(etcd);
    return { etcd, paths };
  }

  /** Starts a gRPC proxy with the defaults of `quorate grpc-proxy start`. */
  proxy(
    servers: readonly Server[] = this.members,
    settings: { readonly windowBytesMax?: number; readonly namespace?: string } = {},
  ) {
    const paths = this.#pathsTo(servers);
    const upstream = { order: 'given', detectsHistoryReset: true, keepaliveTimeoutMs: 20_000 } as const;
    const channel = new Channel({ ...upstream, endpoints: urlsOf(paths) }, upstreamLimits);
    const options = { channel, namespace: '', advertised: '', sentBytesMax: 1 << 21, receivedBytesMax: 1 << 30 };
    const { methods, watch, sideChannels, keepAlive, callSlots } = proxyServices(
      { ...options, ...settings },
      undefined,
    );
    const [grpc, turn] = [createGrpcServer(methods, {}), new Turn()];
    const ticking = new Set<{ tick(nowMs: number): void }>([watch, keepAlive, callSlots]);
    this.#closeables.push(watch, keepAlive, ...sideChannels, channel);
    this.spawn(async () => {
      for (; ; await sleep(100)) for (const each of ticking) each.tick(this.nowMs);
    }, this.#serverProgram);
    const accept = ({ asSocket }: SimSocket) => {
      const socket = new Http2Socket(
        asSocket,
        turn,
        () => this.nowMs,
        (closed) => ticking.delete(closed),
      );
      const [wake, facts] = [() => turn.markDirty(socket), { peer: '127.0.0.1:1', secure: false }];
      socket.attach(grpc.connect({ pool: new ChunkPool(), wake, facts, nowMs: this.nowMs }));
      ticking.add(socket);
      wake();
      return true;
    };
    return { accept, paths, watches: () => watch.stats() };
  }

  /** Each path has a port number of its own. */
  #pathsTo(servers: readonly Server[]): ReadonlyMap<Server, Path> {
    const [downlink, paths] = [new Downlink(), new Map<Server, Path>()];
    for (const server of servers) {
      const path = new Path(`http://127.0.0.1:${this.#routes.length + 1}`, downlink);
      this.#routes.push({ server, path });
      paths.set(server, path);
    }
    return paths;
  }

  #dial({ port }: HostPort): SimSocket {
    const route = this.#routes[port - 1];
    check(route !== undefined, 'programs dial only their endpoints');
    const sent = (bytes: Bytes) => {
      this.digest = (Math.imul(this.digest, 31) + crc32c(bytes) + Math.round(this.nowMs * 1000)) >>> 0;
    };
    const deps = { path: route.path, random: this.random, sent };
    const clientEnd = new SimSocket({ ...deps, program: this.runtime.current, isServer: false });
    const serverEnd = new SimSocket({ ...deps, program: this.#serverProgram, isServer: true });
    [clientEnd.peer, serverEnd.peer] = [serverEnd, clientEnd];
    clientEnd.transmit(() => {
      const isAccepted = route.server.accept(serverEnd);
      serverEnd.transmit(() =>
        isAccepted ? clientEnd.emit('connect') : clientEnd.destroy(new Error('connection refused')),
      );
    });
    return clientEnd;
  }

  async #drive(script: () => Promise<void>): Promise<void> {
    let isDone = false;
    this.spawn(async () => {
      await script();
      isDone = true;
    });
    await this.cluster.schedule.run(runMsMax, () => isDone || this.#failure !== undefined);
    if (this.#failure !== undefined) throw this.#failure.cause;
    assert(isDone, () => 'timed out waiting for the end of the script');
  }

  async #setUp({ learner, tokenLifetimeMs }: DeploymentOptions, settings: ScriptedClusterOptions): Promise<void> {
    await using etcd = this.client().etcd;
    if (learner !== undefined) {
      const { id } = await etcd.cluster.add(['http://learner:2380'], { isLearner: true });
      await sleep(100);
      const member = { ...settings.member, readReplica: learner === 'replica' };
      const machine = this.cluster.join(id as MemberId, { ...settings, member });
      this.members.push(new MemberPort(machine, this.cluster.schedule, this.requests));
      while (machine.host?.ready !== true) await sleep(100);
    }
    if (tokenLifetimeMs === undefined) return;
    await etcd.auth.addUser(root.user, root.password);
    await etcd.auth.grantRole(root.user, 'root');
    await etcd.auth.enable();
    await sleep(100);
    this.#auth = root;
  }

  /** Disables auth and revokes leases, because the final inspection does not log in and needs a stable store. */
  async #tearDown(): Promise<void> {
    for (const each of this.#closeables) void each.close();
    this.quotas.rules = [];
    for (const port of this.members)
      Object.assign(port, { override() {}, requestsPerSecond: Number.POSITIVE_INFINITY });
    await using etcd = this.client().etcd;
    const leases = [...this.model.leases.keys()].filter((id) => this.model.leaseKeysOf(id).length > 0);
    await Promise.all(leases.map((id) => retry(() => etcd.leases.revoke(id))));
    if (this.#auth !== undefined) await retry(() => etcd.auth.disable());
  }
}

const urlsOf = (paths: PathOwner['paths']): string[] => [...paths.values()].map(({ url }) => url);
