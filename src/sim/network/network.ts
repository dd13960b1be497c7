/**
 * The network between simulated members. As in rafthttp, each member receives from every other member over two streams,
 * one for appends and one for all other messages. Without a stream, messages are sent as separate posts. Everything is
 * encoded by the real codecs, and the bytes are split at random places.
 *
 *     stream   in order and complete up to the point where it breaks; a blocked link delays its data until it opens
 *     post     independent of each other: delayed, reordered, duplicated or lost
 *
 * A link has one direction. `LinkQuality` decides how much is lost or delayed.
 */

import type { MemberId } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import type { PeerFeature, PeerRequest, PeerResponse, Peers } from '../../member/ports/peers.js';
import { SendAttempts } from '../../member/snapshot/transfer-progress.js';
import { AppendDecoder, AppendEncoder } from '../../wire/peer/append-stream.js';
import { MessageDecoder, MessageEncoder } from '../../wire/peer/message-stream.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { PeerProcess } from '../machine/peer-process.js';
import type { SimPort } from '../machine/placement.js';
import type { Schedule } from '../schedule.js';
import { Post, Stream } from './link.js';
import { SnapshotTransfer } from './snapshots.js';

/** The longest delay of a message on a healthy network. A late message holds up its entire stream. */
const delayMsMax = 600;

/** A machine as the network sees it. */
export interface NetworkHost {
  readonly id: MemberId;
  /** Whether its processes run with `--replica`. */
  readonly readReplica?: boolean;
  /** Identifies the current process. 0 while none is running. */
  readonly epoch: number;
  readonly leaderPriority?: number;
  /** Whether the machine's process knows that a member was removed. */
  hasRemoved(id: MemberId): boolean;
  /** Runs something in the process, now or when it wakes. Does nothing if there is no process. */
  deliver(fn: (host: PeerProcess) => void): void;
}

export interface LinkQuality {
  latencyMs: number;
  /** On average, one in this many chunks breaks its stream, and one in this many posts is lost. 0: none. */
  lossOneIn: number;
  /** On average, one in this many posts is duplicated. 0: none. */
  duplicateOneIn: number;
}

/** Network faults that a correct member could not tolerate; see `cluster-faults.ts`. */
export interface Tampering {
  /** Replaces an arriving message. */
  arrives?(message: Message): readonly Message[];
}

export class SimNetwork {
  /** Members that do not repair themselves, and help a damaged peer only as much as a Go etcd does. */
  readonly likeEtcd = new Set<MemberId>();
  /** Snapshots are sent as etcd sends them: in its format, and with no limit on the wait for the response. */
  sendsLikeEtcd = false;
  readonly quality: LinkQuality = { latencyMs: 1, lossOneIn: 0, duplicateOneIn: 0 };
  tampering: Tampering = {};
  /** Peer features that no member announces, as in a cluster with Go members. */
  unannounced: readonly PeerFeature[] = [];
  onSend: (from: MemberId, message: Message) => void = () => {};
  /** Called for each snapshot before any of it is sent. */
  onTransfer: (transfer: SnapshotTransfer) => void = () => {};
  newAttempts = () => new SendAttempts();
  messages = 0;
  snapshots = 0;
  /** The requests in flight: a function that fails each, and the member that it was sent to. */
  readonly requests = new Map<() => void, MemberId>();
  readonly #hosts = new Map<MemberId, NetworkHost>();
  readonly #links = new Map<string, Link>();
  readonly #blocked = new Set<string>();

  constructor(
    readonly schedule: Schedule,
    readonly random: Random,
  ) {}

  attach(machine: NetworkHost): SimPort {
    this.#hosts.set(machine.id, machine);
    return { connect: (host) => this.#connect(machine, host) };
  }

  hostOf(id: MemberId): NetworkHost | undefined {
    return this.#hosts.get(id);
  }

  isBlocked(from: MemberId, to: MemberId): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(keyOf(from, to));
  }

  block(from: MemberId, to: MemberId): void {
    this.#blocked.add(keyOf(from, to));
  }

  open(from: MemberId, to: MemberId): void {
    if (this.#blocked.delete(keyOf(from, to))) this.#links.get(keyOf(from, to))?.opened();
  }

  openAll(): void {
    this.#blocked.clear();
    for (const link of this.#links.values()) link.opened();
  }

  /** Breaks all connections of a machine whose process has ended. */
  disconnect(id: MemberId): void {
    for (const [fail, to] of this.requests) if (to === id) this.schedule.after(1, fail);
    for (const link of this.#links.values()) if (link.from.id === id || link.to.id === id) link.cut();
  }

  link(from: NetworkHost, to: NetworkHost): Link {
    const key = keyOf(from.id, to.id);
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    const link = new Link(this, from, to);
    this.#links.set(key, link);
    return link;
  }

  #connect(machine: NetworkHost, host: PeerProcess): ReturnType<SimPort['connect']> {
    const peers = new SimPeers(this, machine, host);
    const send = (to: MemberId, message: Message) => {
      const other = this.#hosts.get(to);
      if (other === undefined || peers.removed.has(to)) return;
      this.messages++;
      this.onSend(machine.id, message);
      this.link(machine, other).send(message);
    };
    const attemptsByPeer = new Map<MemberId, SendAttempts>();
    const sendSnapshot = (to: MemberId, message: Message, dump: DatabaseDump, done: (arrived: boolean) => void) => {
      const other = this.#hosts.get(to);
      if (other === undefined || peers.removed.has(to)) {
        dump.close();
        machine.deliver(() => done(false));
        return;
      }
      this.snapshots++;
      this.onSend(machine.id, message);
      const attempts = attemptsByPeer.get(to) ?? this.newAttempts();
      attemptsByPeer.set(to, attempts);
      // The files are exported in the same turn as the dump was opened, so that both show the same state.
      const sendsFiles = peers.supports(to, 'format-5') && !attempts.filesDidNotFit && !this.sendsLikeEtcd;
      const files = sendsFiles ? host.exportFiles() : undefined;
      this.onTransfer(new SnapshotTransfer(this.link(machine, other), { message, dump, files, attempts }, done));
    };
    return { send, sendSnapshot, peers };
  }
}

const keyOf = (from: MemberId, to: MemberId): string => `${from} ${to}`;

/** The peers of one process. */
class SimPeers implements Peers {
  readonly removed = new Set<MemberId>();
  readonly #known = new Set<MemberId>();

  constructor(
    readonly network: SimNetwork,
    readonly local: NetworkHost,
    readonly host: PeerProcess,
  ) {}

  add(id: MemberId): void {
    this.#known.add(id);
    this.#connect(id);
  }

  update(id: MemberId): void {
    this.#connect(id);
  }

  remove(id: MemberId): void {
    this.#known.delete(id);
    this.removed.add(id);
    // If the removed member reconnects, it learns why it was disconnected.
    const other = this.network.hostOf(id);
    if (other !== undefined) this.network.link(this.local, other).cut();
  }

  supports(id: MemberId, feature: PeerFeature): boolean {
    if (feature === 'replica') return this.network.hostOf(id)?.readReplica === true;
    return !this.network.likeEtcd.has(id) && !this.network.unannounced.includes(feature);
  }

  priorityOf(id: MemberId): number {
    return this.network.hostOf(id)?.leaderPriority ?? 0;
  }

  activeSinceMs(id: MemberId): number | undefined {
    const other = this.network.hostOf(id);
    if (other === undefined || !this.#known.has(id)) return undefined;
    const sinceMs = this.network.link(other, this.local).attachedSinceMs;
    // Reconnect, because a real member keeps redialing even a follower that sends it nothing.
    if (sinceMs === undefined && other.epoch !== 0) this.#connect(id);
    return sinceMs === undefined ? undefined : this.host.clockMs - (this.network.schedule.nowMs - sinceMs);
  }

  request(id: MemberId, request: PeerRequest, done: (response: PeerResponse | undefined) => void): void {
    const { network, local } = this;
    const other = network.hostOf(id);
    const { epoch } = local;
    let open = true;
    const respond = (reply: PeerResponse | undefined) => {
      network.requests.delete(fail);
      if (!open || local.epoch !== epoch) return;
      open = false;
      local.deliver(() => done(reply));
    };
    const fail = () => respond(undefined);
    network.requests.set(fail, id);
    network.schedule.after(request.timeoutMs / this.host.rate, fail);
    if (other === undefined || !(this.#known.has(id) || request.triesAnnouncedUrls === true)) {
      network.schedule.after(0, () => respond(undefined));
      return;
    }
    network
      .link(local, other)
      .transmit(() =>
        other.deliver((host) =>
          host.serve(request, (reply) => network.link(other, local).transmit(() => respond(reply))),
        ),
      );
  }

  #connect(id: MemberId): void {
    const other = this.network.hostOf(id);
    if (other !== undefined) this.network.link(other, this.local).connect();
  }
}

/** One direction between two machines. */
class Link {
  readonly #appends: Stream;
  readonly #messages: Stream;
  readonly #post: Post;

  constructor(
    readonly network: SimNetwork,
    readonly from: NetworkHost,
    readonly to: NetworkHost,
  ) {
    const newAppendCodecs = () => ({ encoder: new AppendEncoder(), decoder: new AppendDecoder(to.id, from.id) });
    this.#appends = new Stream(this, newAppendCodecs);
    this.#messages = new Stream(this, () => ({ encoder: new MessageEncoder(), decoder: new MessageDecoder() }));
    this.#post = new Post(this);
  }

  get blocked(): boolean {
    return this.network.isBlocked(this.from.id, this.to.id);
  }

  get attachedSinceMs(): number | undefined {
    return this.#messages.attachedSinceMs;
  }

  latencyMs(): number {
    const { random, quality } = this.network;
    const ms = quality.latencyMs * (0.2 + random.below(1000) / 600);
    return random.oneIn(50) ? Math.min(ms * 10, delayMsMax) : ms;
  }

  get lost(): boolean {
    const { random, quality } = this.network;
    return quality.lossOneIn > 0 && random.oneIn(quality.lossOneIn);
  }

  send(message: Message): void {
    const stream = message.type === messageType.app && this.#appends.attached ? this.#appends : this.#messages;
    if (stream.attached) stream.send(message);
    else {
      this.#post.send(message);
      this.connect();
    }
  }

  connect(): void {
    this.#appends.connect();
    this.#messages.connect();
  }

  cut(): void {
    this.#appends.break();
    this.#messages.break();
    this.connect();
  }

  opened(): void {
    this.#appends.pump();
    this.#messages.pump();
  }

  arrive(message: Message): void {
    for (const each of this.tampered(message))
      this.to.deliver((host) => {
        if (!host.isRemoved(this.from.id)) host.received(each);
        else this.#notifyRemoved();
      });
  }

  tampered(message: Message): readonly Message[] {
    return this.network.tampering.arrives?.(message) ?? [message];
  }

  /** Tells the sender that it was removed, as the response to its message does in production. */
  #notifyRemoved(): void {
    const { epoch } = this.from;
    this.network.schedule.after(this.latencyMs(), () => {
      const { from, to, network } = this;
      if (from.epoch === epoch && !network.isBlocked(to.id, from.id)) from.deliver((host) => host.removedByPeer(to.id));
    });
  }

  /** Tells the sender after a while that a message was not delivered. */
  failed(): void {
    const { epoch } = this.from;
    this.network.schedule.after(this.network.random.below(500), () => {
      if (this.from.epoch === epoch) this.from.deliver((host) => host.unreachable(this.to.id));
    });
  }

  /** Carries a request or a response, which is lost if the link is blocked or loses it. */
  transmit(arrived: () => void): void {
    this.network.schedule.after(this.latencyMs(), () => {
      if (!this.blocked && !this.lost) arrived();
    });
  }
}

export type { Link };
