/**
 * Carries out the decisions of `PeerAdmission` on the peer port, and feeds it what the peers announce.
 *
 * A request is checked once, at its head, so a stream pays nothing for each message. Requests that are still open when
 * the port closes are checked again.
 */
import { idFromHex, type MemberId } from '../../base/ids.js';
import { bodiless, type Receiver } from '../../http/exchange.js';
import { errorResponse, type HttpHead, type HttpResponse } from '../../http/message.js';
import { type AdmissionDecision, PeerAdmission, type RequestKind } from '../../member/peers/peer-admission.js';
import type { ResponseHead } from '../../wire/peer/response-reader.js';
import type { Http1Exchange } from '../http1/exchange.js';
import {
  parseUsers,
  sentProofsHeader,
  sentProofsIn,
  unprovenHeader,
  usersHeader,
  usersHeaders,
} from './announcements.js';
import { displacedText } from './error-responses.js';
import { holdRequest } from './held-request.js';
import { logUnlessRepeated } from './log-throttle.js';
import { MemberProofs, senderOf, vouchPrefix } from './member-proofs.js';
import type { Peer } from './peer.js';
import { ownProcess, type PeerDeps, processHeader } from './peer-deps.js';
import { headerOf, type PeerHttp } from './peer-http.js';
import { ProofRejections } from './proof-rejections.js';

/** Several times the interval at which a member dials a peer that is down. */
const olderMemberWaitMs = 1000;
const closeHeader = { Connection: 'close' };
const unprovenText = 'only members may send this, and the sender did not respond at the URL of one';
const rejections: Readonly<Record<RequestKind, HttpResponse>> = {
  // On Raft's routes, 403 and 410 tell etcd and Quorate that they were removed, and stop them for good.
  raft: errorResponse(503, unprovenText, { ...closeHeader, [unprovenHeader]: 'true' }),
  data: errorResponse(403, unprovenText, closeHeader),
};

export interface GuardedRoute {
  readonly kind: RequestKind;
  serve(): Receiver;
  /** The response to a removed member, if it is not the one that a stranger gets. */
  readonly removed?: HttpResponse;
}

export class PeerGate {
  readonly #deps: PeerDeps;
  readonly #peers: ReadonlyMap<MemberId, Peer>;
  readonly #admission: PeerAdmission;
  readonly #proofs: MemberProofs;
  readonly #rejectedPeers: ProofRejections;
  readonly #rejectingPeers: ProofRejections;
  /** The requests that were admitted while the port was open. Weak, because an ended one may still hold its body. */
  readonly #unchecked = new Map<WeakRef<Http1Exchange>, RequestKind>();
  /** Ends the wait of each request that may come from an older member. */
  readonly #waits = new Set<() => void>();
  #isStopped = false;

  constructor(deps: PeerDeps, http: PeerHttp, peers: ReadonlyMap<MemberId, Peer>) {
    const { memberId, proofSecret, events, allowsUnproven = false } = deps;
    this.#deps = deps;
    this.#peers = peers;
    this.#admission = new PeerAdmission(events.admissionRecord, allowsUnproven);
    const canVouch = ({ id, isReached }: Peer) => isReached && this.#admission.sentProofsOf(id) === 'all';
    this.#proofs = new MemberProofs({
      memberId,
      proofSecret,
      http,
      addressesOf: (id) => peers.get(id)?.picker.addresses ?? [],
      vouchers: () => [...peers.values()].filter(canVouch).flatMap(({ picker }) => picker.pick() ?? []),
    });
    this.#rejectedPeers = new ProofRejections(deps, 'peer');
    this.#rejectingPeers = new ProofRejections(deps, 'own');
  }

  add({ id, status }: Peer): void {
    this.#admission.add(id);
    status.onStreamResponse = (head) => this.#onStreamResponse(id, head);
    status.onProbeResponse = (headers) => this.#onReport(id, headerOf(headers, usersHeader));
    this.#onChange();
  }

  remove(id: MemberId): void {
    this.#admission.remove(id);
    this.#proofs.forget(id);
    this.#onChange();
  }

  /** See `PeerAdmission.setStoredUsers`. Call this before each turn's output is written. */
  setStoredUsers(stored: boolean | undefined, isCurrent: boolean): void {
    // The next message may have a value that only a user may read, so no check can be awaited.
    if (this.#admission.setStoredUsers(stored, isCurrent)) this.#onChange({ awaitsProofs: false });
  }

  stop(): void {
    this.#isStopped = true;
    this.#proofs.stop();
    this.#rejectedPeers.stop();
    this.#rejectingPeers.stop();
    for (const end of this.#waits) end();
  }

  /** The headers of a response to a Quorate member's request for a stream. */
  get streamHeaders(): Record<string, string> {
    return usersHeaders(this.#admission.ownHasUsers);
  }

  probeHeaders(headers: HttpHead['headers']): Record<string, string> {
    return { ...this.#proofs.probeHeaders(headers), ...this.streamHeaders, ...ownProcess(this.#deps) };
  }

  /** Serves `vouchPrefix`. Like a probe, this is public, and reveals no proof. */
  readonly serveVouch = bodiless(({ path, headers }, respond) => {
    const [id, recipient] = [idFromHex(path.slice(vouchPrefix.length)) as MemberId | undefined, senderOf(headers)];
    if (id === undefined || recipient === undefined || !this.#peers.has(recipient) || !this.#peers.has(id))
      return respond(errorResponse(404, 'member not found'));
    const sentProofs = this.#admission.sentProofsOf(id);
    const send = (hash = {}) =>
      respond({ status: 200, headers: { ...hash, [sentProofsHeader]: sentProofs }, body: '' });
    // An older member may be firewalled, and its requests wait for no hash.
    if (sentProofs !== 'all') send();
    else this.#proofs.vouch(id, recipient, send);
  });

  /** Reports whether the request has a valid proof, even while the port is open. */
  verifySender(headers: HttpHead['headers'], done: (isMember: boolean) => void): void {
    const isMember = () => this.#proofs.stateOf(headers) === 'verified' && !this.#isRemoved(headers);
    if (isMember()) done(true);
    else this.#proofs.verify(headers, () => done(!this.#isStopped && isMember()));
  }

  /** Serves the request if its sender is admitted, and rejects it otherwise. */
  guard(exchange: Http1Exchange, route: GuardedRoute): Receiver {
    const { head } = exchange;
    const decision = this.#decide(head, route.kind);
    const sender = senderOf(head.headers);
    const mayBeOlder = decision === 'reject' && sender !== undefined && this.#peers.get(sender)?.isReached !== true;
    if (decision !== 'verify' && !mayBeOlder) return this.#carryOut(decision, exchange, route);
    return holdRequest(exchange, (release) => {
      let isCopy = false;
      const onChecked = () => {
        if (this.#isStopped) return exchange.abort();
        const checked = this.#decide(head, route.kind);
        // A check can outlast its sender, whose rejection must still be reported.
        if (checked === 'verify' && !isCopy) this.#countRejection(head);
        release(() => (isCopy ? this.#rejectCopy(exchange) : this.#carryOut(checked, exchange, route)));
        this.#deps.turn.begin();
      };
      if (mayBeOlder) return this.#awaitOlderMember(sender, onChecked);
      this.#proofs.verify(head.headers, onChecked, (response) => {
        isCopy = this.#peerOf(head)?.isCopy(head.headers[processHeader], headerOf(response, processHeader)) === true;
        return isCopy;
      });
    });
  }

  #decide(head: HttpHead, kind: RequestKind): AdmissionDecision {
    // Spares a cluster without users the hash.
    if (this.#admission.whyOpen(kind) !== undefined) return 'admit';
    return this.#admission.decide(kind, {
      proof: this.#proofs.stateOf(head.headers),
      hasMemberCertificate: head.secure && this.#deps.certificatesExcludeUsers?.() === true,
      isRemoved: this.#isRemoved(head.headers),
    });
  }

  #carryOut(decision: AdmissionDecision, exchange: Http1Exchange, { kind, serve, removed }: GuardedRoute): Receiver {
    const { head } = exchange;
    const sender = senderOf(head.headers);
    if (decision === 'admit') {
      if (this.#admission.whyOpen(kind) !== undefined) this.#track(exchange, kind);
      if (sender !== undefined) this.#rejectedPeers.end(sender);
      return serve();
    }
    if (decision === 'reject') this.#countRejection(head);
    exchange.respond((decision === 'removed' ? removed : undefined) ?? rejections[kind]);
    return {};
  }

  #rejectCopy(exchange: Http1Exchange): Receiver {
    const { headers, peer = '' } = exchange.head;
    const fields = { 'remote-peer-id': headers['x-server-from'] ?? '', 'remote-address': hostOf(peer) };
    logUnlessRepeated(this.#deps, 'warn', 'rejected a second process that has the ID of a member', fields);
    exchange.respond(errorResponse(409, displacedText, closeHeader));
    return {};
  }

  #countRejection(head: HttpHead): void {
    const [sender, peer] = [senderOf(head.headers), this.#peerOf(head)];
    // While the member responds at its URL, the sender is a stranger, and the operator has nothing to fix.
    if (sender === undefined || peer?.isReached === true) return;
    this.#rejectedPeers.add(sender, peer?.counters, { 'remote-address': hostOf(head.peer ?? '') });
  }

  /**
   * A sender without a proof may have just gone back to etcd, or be an older member that joined or moved meanwhile.
   * Its request waits until the next dial or a peer has told, because etcd repeats its first proposal only after seconds.
   */
  #awaitOlderMember(id: MemberId, done: () => void): void {
    const end = () => {
      clearTimeout(timer);
      if (this.#waits.delete(end)) done();
    };
    const timer = setTimeout(end, olderMemberWaitMs);
    this.#waits.add(end);
    const isAnswered = () => this.#isStopped || this.#peers.get(id)?.isReached === true;
    this.#proofs.askPeers(id, (response) => {
      const proofs = headerOf(response ?? {}, sentProofsHeader);
      if ((proofs !== 'none' && proofs !== 'data') || isAnswered() || this.#deps.events.isRemoved(id)) return;
      this.#admission.setSentProofs(id, proofs);
      this.#onChange();
    });
  }

  #track(exchange: Http1Exchange, kind: RequestKind): void {
    for (const each of this.#unchecked.keys()) if (each.deref()?.ended !== false) this.#unchecked.delete(each);
    this.#unchecked.set(new WeakRef(exchange), kind);
    // Check a stream's proof now, so that `auth enable` does not interrupt the members' streams.
    const { path, headers } = exchange.head;
    if (
      path.startsWith('/raft/stream/') &&
      this.#peerOf(exchange.head) &&
      this.#proofs.stateOf(headers) === 'unchecked'
    )
      this.#proofs.verify(headers, () => {});
  }

  #onStreamResponse(id: MemberId, head: ResponseHead): void {
    const proofs = sentProofsIn(head, this.#deps.clusterId);
    if (proofs === undefined || this.#isStopped || !this.#peers.has(id)) return;
    if (head.headers.has(unprovenHeader)) this.#rejectingPeers.add(id, this.#peers.get(id)?.counters);
    else this.#rejectingPeers.end(id);
    this.#admission.setSentProofs(id, proofs);
    this.#onReport(id, head.headers.get(usersHeader));
  }

  #onReport(id: MemberId, users: string | undefined): void {
    const hasUsers = parseUsers(users);
    if (hasUsers !== undefined) this.#admission.setReportedUsers(id, hasUsers);
    this.#onChange();
  }

  /**
   * `awaitsProofs` keeps a request open while its proof is checked. The last member to be upgraded opens its streams and
   * announces its proofs at the same moment, and would otherwise lose those streams again.
   */
  #onChange({ awaitsProofs = true } = {}): void {
    if (this.#isStopped) return;
    const { events, counters, certificatesExcludeUsers } = this.#deps;
    events.recordAdmission(this.#admission.record);
    const why = this.#admission.whyOpen('raft');
    const isReported = why !== 'noUsers' && this.#admission.ownHasUsers === true && !certificatesExcludeUsers?.();
    counters.portOpenedBy = isReported ? why : undefined;
    for (const [each, kind] of this.#unchecked) {
      if (this.#admission.whyOpen(kind) !== undefined) continue;
      this.#unchecked.delete(each);
      const exchange = each.deref();
      if (exchange?.ended === false) this.#checkAgain(exchange, kind, awaitsProofs);
    }
    if (why !== undefined) for (const end of this.#waits) end();
  }

  #checkAgain(exchange: Http1Exchange, kind: RequestKind, awaitsProof: boolean): void {
    if (exchange.ended) return;
    const decision = this.#decide(exchange.head, kind);
    if (decision === 'verify' && awaitsProof)
      this.#proofs.verify(exchange.head.headers, () => this.#checkAgain(exchange, kind, false));
    else if (decision !== 'admit') exchange.abort();
    else if (this.#admission.whyOpen(kind) !== undefined) this.#unchecked.set(new WeakRef(exchange), kind);
  }

  #peerOf({ headers }: HttpHead): Peer | undefined {
    const sender = senderOf(headers);
    return sender === undefined ? undefined : this.#peers.get(sender);
  }

  #isRemoved(headers: HttpHead['headers']): boolean {
    const sender = senderOf(headers);
    return sender !== undefined && this.#deps.events.isRemoved(sender);
  }
}

/** Drops the port, which differs for each attempt, and would defeat the suppression of repeated log lines. */
const hostOf = (address: string): string => address.replace(/:\d+$/, '');
