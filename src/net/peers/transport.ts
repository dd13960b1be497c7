/**
 * Connects a member to its peers: who they are, what is sent to them, and what they request at the peer port.
 *
 *     member --send--> Peer --one write a turn--> its streams
 *     streams, posts --received--> member
 */
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Receiver } from '../../http/exchange.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import type { PeerAnswer, PeerFeature, PeerRequest, Peers } from '../../member/ports/peers.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { Http1Exchange } from '../http1/exchange.js';
import { Peer } from './peer.js';
import { PeerHttp } from './peer-http.js';
import { type PeerSetup, priorityIn, streamTimeoutMsMin } from './peer-setup.js';
import { PeerStatus } from './peer-status.js';
import { type PeerAddress, UrlPicker } from './peer-url.js';
import { Pipeline } from './pipeline.js';
import { RaftEndpoints } from './raft-endpoints.js';

/** Maximum number of remotes. Anyone who knows the cluster's id can claim to be a member. */
const remotesMax = 32;

export class PeerTransport implements Peers {
  readonly #setup: PeerSetup;
  readonly #http: PeerHttp;
  readonly #peers = new Map<MemberId, Peer>();
  /** Senders that are not in our membership yet. A member that is catching up must be able to answer them. */
  readonly #remotes = new Map<MemberId, Remote>();
  readonly #announcedUrls = new Map<MemberId, readonly string[]>();
  readonly #endpoints: RaftEndpoints;
  #stopped = false;

  constructor(setup: PeerSetup) {
    this.#setup = setup;
    // Raft sends a follower no entries while the dial for its snapshot hangs. The extra time is for the TLS handshake.
    this.#http = new PeerHttp(setup.dialing, setup.dialTimeoutMs + streamTimeoutMsMin);
    this.#endpoints = new RaftEndpoints(setup, this);
  }

  add(id: MemberId, peerUrls: readonly string[]): void {
    if (this.#stopped || id === this.#setup.memberId || this.#peers.has(id)) return;
    this.#peers.set(id, new Peer(this.#setup, this.#http, id, peerUrls, this.#setup.counters.of(idToHex(id))));
    this.#remotes.get(id)?.stop();
    this.#remotes.delete(id);
    this.#setup.log.info('added remote peer', this.#named('remote', id, peerUrls));
  }

  update(id: MemberId, peerUrls: readonly string[]): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.update(peerUrls);
    this.#setup.log.info('updated remote peer', this.#named('updated-remote', id, peerUrls));
  }

  remove(id: MemberId): void {
    const peer = this.#peers.get(id);
    const named = { 'local-member-id': idToHex(this.#setup.memberId), 'removed-remote-peer-id': idToHex(id) };
    if (peer === undefined) return this.#setup.log.warn('skipped removing already removed peer', named);
    peer.stop();
    this.#peers.delete(id);
    this.#announcedUrls.delete(id);
    this.#setup.log.info('removed remote peer', named);
  }

  /** Notes the URLs of a sender that claims to be a member, and adds it if it is not in our membership yet. */
  addRemote(id: MemberId, peerUrls: readonly string[]): void {
    if (this.#stopped || id === this.#setup.memberId) return;
    const isKnown = this.#peers.has(id) || this.#remotes.has(id);
    if (!isKnown && this.#remotes.size >= remotesMax) return;
    if (!peerUrls.every((url) => /^(https?|unixs?):\/\/[^/]+$/.test(url))) return;
    this.#announcedUrls.set(id, peerUrls);
    if (isKnown) return;
    this.#remotes.set(id, new Remote(this.#setup, this.#http, id, peerUrls));
    this.#setup.log.info('added new remote peer', this.#named('remote', id, peerUrls));
  }

  #named(what: string, id: MemberId, urls: readonly string[]) {
    return {
      'local-member-id': idToHex(this.#setup.memberId),
      [`${what}-peer-id`]: idToHex(id),
      [`${what}-peer-urls`]: urls,
    };
  }

  peer(id: MemberId): Peer | undefined {
    return this.#peers.get(id);
  }

  activeSinceMs(id: MemberId): number | undefined {
    return this.#peers.get(id)?.status.activeSinceMs;
  }

  supports(id: MemberId, feature: PeerFeature): boolean {
    return this.#peers.get(id)?.status.features.includes(feature) === true;
  }

  priorityOf(id: MemberId): number {
    return priorityIn(this.#peers.get(id)?.status.features ?? []);
  }

  send(to: MemberId, message: Message): void {
    const peer = this.#peers.get(to);
    if (peer !== undefined) peer.send(message);
    else this.#remotes.get(to)?.send(message);
  }

  sendSnapshot(to: MemberId, message: Message, dump: DatabaseDump, done: (arrived: boolean) => void): void {
    const peer = this.#peers.get(to);
    if (peer !== undefined) return peer.sendSnapshot(message, dump, done);
    dump.close();
    setImmediate(done, false);
  }

  cancelSnapshot(to: MemberId): void {
    this.#peers.get(to)?.cancelSnapshot();
  }

  ask(id: MemberId, request: PeerRequest, answered: (answer: PeerAnswer | undefined) => void): void {
    const known = this.#peers.get(id)?.picker.addresses ?? [];
    const announced =
      request.triesAnnouncedUrls === true ? new UrlPicker(this.#announcedUrls.get(id) ?? []).addresses : [];
    const addresses = [...known, ...announced.filter(({ url }) => !known.some((each) => each.url === url))];
    const peer = this.#peers.get(id);
    // Callers choose their timeouts for a nearby peer. A request on a new TLS connection takes up to four round trips.
    const timeoutMs = request.timeoutMs && request.timeoutMs + 4 * Math.floor(peer?.distanceMs ?? 0);
    if (addresses.length > 0) this.#askAt(addresses, { ...request, timeoutMs }, answered);
    else setImmediate(answered, undefined);
  }

  /** Tries the URLs one after the other until one answers. */
  #askAt(
    [address, ...others]: readonly PeerAddress[],
    request: PeerRequest,
    answered: (answer: PeerAnswer | undefined) => void,
  ): void {
    if (address === undefined) return answered(undefined);
    this.#http.ask(address, request, (answer) => {
      if (this.#stopped) return;
      if (!answer.ok) return this.#askAt(others, request, answered);
      answered({ status: answer.status, body: answer.body });
      this.#setup.turn.begin();
    });
  }

  /** Serves the requests under `/raft`. Returns undefined for others. */
  serve(exchange: Http1Exchange): Receiver | undefined {
    return this.#endpoints.serve(exchange);
  }

  stop(): void {
    this.#stopped = true;
    this.#endpoints.stop();
    for (const peer of this.#peers.values()) peer.stop();
    for (const remote of this.#remotes.values()) remote.stop();
    this.#peers.clear();
    this.#remotes.clear();
    this.#http.close();
  }
}

/** A member that is not in our membership yet. Messages to it are posted. */
class Remote {
  readonly #status: PeerStatus;
  readonly #pipeline: Pipeline;

  constructor(setup: PeerSetup, http: PeerHttp, id: MemberId, urls: readonly string[]) {
    this.#status = new PeerStatus(id, setup.log, setup.counters.of(idToHex(id)));
    this.#pipeline = new Pipeline(setup, this.#status, new UrlPicker(urls), http);
  }

  send(message: Message): void {
    if (!this.#pipeline.send(message)) this.#status.count.sendFailures++;
  }

  stop(): void {
    this.#status.forget();
    this.#pipeline.stop();
  }
}
