/** Parses peer URLs for sockets and `node:http`, and chooses one of several. */

import { addressOfUrl, type NetAddress } from '../address.js';
import { asciiName } from '../dns/resolver.js';

export interface PeerAddress extends NetAddress {
  readonly url: string;
  /** Value of the `Host` header. */
  readonly authority: string;
}

export function peerAddress(url: string): PeerAddress {
  const address = addressOfUrl(url);
  // Strip the IPv6 zone, which is meaningful only on this machine.
  const authority = url.replace(/^[a-z]+:\/\/(?:[^/]*@)?|[/?#].*$/gi, '').replace(/%.*\]/, ']') || 'localhost';
  return { ...address, url, authority: authority.replace(/^[^:]+/, asciiName) };
}

/** Parses peer URLs. Skips invalid ones, because the membership may contain arbitrary text. */
function addressesOf(urls: readonly string[]): readonly PeerAddress[] {
  return urls.flatMap((url) => {
    try {
      return [peerAddress(url)];
    } catch {
      return [];
    }
  });
}

/** Sticks to one URL until it fails, then rotates to the next. */
export class UrlPicker {
  #addresses: readonly PeerAddress[];
  #picked = 0;

  constructor(urls: readonly string[]) {
    this.#addresses = addressesOf(urls);
  }

  /** All addresses, starting with the one in use, so that a request does not wait for an unreachable one. */
  get addresses(): readonly PeerAddress[] {
    return [...this.#addresses.slice(this.#picked), ...this.#addresses.slice(0, this.#picked)];
  }

  update(urls: readonly string[]): void {
    this.#addresses = addressesOf(urls);
    this.#picked = 0;
  }

  pick(): PeerAddress | undefined {
    return this.#addresses[this.#picked];
  }

  reportUnreachable(address: PeerAddress | undefined): void {
    if (address !== undefined && address === this.pick()) this.#picked = (this.#picked + 1) % this.#addresses.length;
  }
}
