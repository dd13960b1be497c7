/** Parses peer URLs for sockets and `node:http`, and chooses one of several. */

import { type ListenPlace, listenPlace } from '../address.js';
import { asciiName } from '../dns/resolver.js';

export interface PeerPlace extends ListenPlace {
  readonly url: string;
  /** Value of the `Host` header. */
  readonly authority: string;
}

export function peerPlace(url: string): PeerPlace {
  const place = listenPlace(url);
  // The zone of an address means nothing on another machine.
  const authority = url.replace(/^[a-z]+:\/\/(?:[^/]*@)?|[/?#].*$/gi, '').replace(/%.*\]/, ']') || 'localhost';
  return { ...place, url, authority: authority.replace(/^[^:]+/, asciiName) };
}

/**
 * Parses the URLs and skips invalid ones, because the membership may contain any text. Without a valid URL, a member
 * cannot be reached.
 */
function placesOf(urls: readonly string[]): readonly PeerPlace[] {
  return urls.flatMap((url) => {
    try {
      return [peerPlace(url)];
    } catch {
      return [];
    }
  });
}

/** Chooses one URL until it fails, then the next. */
export class UrlPicker {
  #places: readonly PeerPlace[];
  #picked = 0;

  constructor(urls: readonly string[]) {
    this.#places = placesOf(urls);
  }

  get places(): readonly PeerPlace[] {
    return this.#places;
  }

  update(urls: readonly string[]): void {
    this.#places = placesOf(urls);
    this.#picked = 0;
  }

  pick(): PeerPlace | undefined {
    return this.#places[this.#picked];
  }

  unreachable(place: PeerPlace | undefined): void {
    if (place !== undefined && place === this.pick()) this.#picked = (this.#picked + 1) % this.#places.length;
  }
}
