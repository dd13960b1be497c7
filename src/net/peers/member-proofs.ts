/**
 * Tells members from other callers of the peer port, without any setting or stored secret. A member is whoever responds
 * at a member's peer URL.
 *
 *     A --request, with a proof for B--> B
 *     A <--probe at A's peer URL-------- B
 *     A --the hash of that proof-------> B      B serves the request if the two match
 *
 * Anyone may probe, but a hash does not reveal its proof. Each recipient gets another proof, so a member that was removed
 * cannot use the proofs that it has seen. Nothing is cached, so restarts and changes of membership count at once.
 *
 * etcd and older releases send no proof, and no hash. A request without a proof passes while one of them responds at a
 * member's URL, because it may be the sender. They never name a user, so a request that does always needs a proof.
 */
import { createHash, createHmac, randomBytes } from 'node:crypto';
import { text } from '../../base/bytes.js';
import { idFromHex, idToHex, type MemberId } from '../../base/ids.js';
import { forwardedUserHeader } from '../../http/forwarded-user.js';
import type { HttpHead } from '../../http/message.js';
import { fanOut } from '../../member/ports/peers.js';
import { type HttpResult, headerOf, type PeerHttp } from './peer-http.js';
import type { PeerAddress } from './peer-url.js';
import { parsePeerTime, probePath } from './prober.js';

const senderHeader = 'x-server-from';
const proofHeader = 'x-quorate-proof';
const hashHeader = 'x-quorate-proof-hash';
/** Shorter than the timeouts of the requests that wait for a probe. */
const probeTimeoutMs = 4000;

type Headers = HttpHead['headers'];
/** A peer's hash. It is empty if the peer cannot give proof, and undefined if the peer did not respond. */
type OnHash = (hash: string | undefined) => void;

export interface MemberProofDeps {
  readonly memberId: MemberId;
  readonly http: Pick<PeerHttp, 'request'>;
  /** The addresses of each peer according to the membership. Never those that a sender has announced. */
  addresses(): ReadonlyMap<MemberId, readonly PeerAddress[]>;
}

export class MemberProofs {
  readonly #deps: MemberProofDeps;
  readonly #secret = randomBytes(32);
  /** Who waits for the probe of each URL. Requests share it, so that a flood of them causes no flood of probes. */
  readonly #probes = new Map<string, OnHash[]>();

  constructor(deps: MemberProofDeps) {
    this.#deps = deps;
  }

  /** The headers of a request to `recipient`. Send them only to its URLs in the membership. */
  requestHeaders(recipient: MemberId): Record<string, string> {
    return { [senderHeader]: idToHex(this.#deps.memberId), [proofHeader]: this.#proofFor(idToHex(recipient)) };
  }

  /** The headers of the response to a probe that came with `headers`. */
  probeHeaders(headers: Headers): Record<string, string> {
    return { [hashHeader]: hashOf(this.#proofFor(headers[senderHeader] ?? '')) };
  }

  /** Calls `done` once: as soon as a response shows that the sender may be a member, or when none has. */
  verify(headers: Headers, done: (isMember: boolean) => void): void {
    const proof = headers[proofHeader];
    if (proof === undefined && headers[forwardedUserHeader] !== undefined) return void done(false);
    const expected = proof === undefined ? '' : hashOf(proof);
    const sender = idFromHex(headers[senderHeader] ?? '');
    const candidates = [...this.#deps.addresses()].flatMap(([id, addresses]) =>
      proof === undefined || id === sender ? addresses : [],
    );
    let isMember = false;
    const ask = (address: PeerAddress, onResult: (hash: string | undefined) => void) =>
      this.#probe(address, (hash) => {
        if (hash === expected && !isMember) {
          isMember = true;
          done(true);
        }
        onResult(hash);
      });
    fanOut(candidates, ask, () => isMember || done(false));
  }

  #proofFor(recipient: string): string {
    return createHmac('sha256', this.#secret).update(recipient).digest('base64url');
  }

  #probe(address: PeerAddress, onHash: OnHash): void {
    const { http, memberId } = this.#deps;
    const waiting = this.#probes.get(address.url) ?? [];
    this.#probes.set(address.url, waiting);
    if (waiting.push(onHash) > 1) return;
    const headers = { [senderHeader]: idToHex(memberId) };
    const request = { method: 'GET', path: probePath, headers, body: undefined, timeoutMs: probeTimeoutMs } as const;
    http.request(address, request, (result) => {
      this.#probes.delete(address.url);
      const hash = hashIn(result);
      for (const each of waiting) each(hash);
    });
  }
}

const hashOf = (proof: string): string => createHash('sha256').update(proof).digest('base64url');

/** Ignores the responses of other programs, such as a proxy whose member is down. They would pass for etcd's. */
const hashIn = (result: HttpResult): string | undefined =>
  result.ok && parsePeerTime(text(result.body)) !== undefined ? headerOf(result.headers, hashHeader) : undefined;
