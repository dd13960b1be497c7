/** A listing that takes several turns. Its parts are sent as they are written. */
import type { Chore } from '../../base/chores.js';
import type { Fault } from '../../v2/errors.js';
import type { Listing } from '../../v2/listing.js';
import { isFault, type V2Store } from '../../v2/store.js';
import type { Exchange, ResponseHeaders } from '../exchange.js';
import { faultResponse } from './responses.js';

/** Writing this many nodes takes about 2 ms. */
export const nodesPerSlice = 1000;

export class LargeListing implements Chore {
  readonly #exchange: Exchange;
  readonly #store: V2Store;
  readonly #read: () => Listing | Fault;
  readonly #headers: () => ResponseHeaders;
  readonly #ended: (status: number) => void;
  #listing: Listing | undefined;

  /** `read` begins the listing, as soon as no write is waiting. `ended` is called with the status of the response. */
  constructor(
    exchange: Exchange,
    store: V2Store,
    { read, headers, ended }: { read(): Listing | Fault; headers(): ResponseHeaders; ended(status: number): void },
  ) {
    this.#exchange = exchange;
    this.#store = store;
    this.#read = read;
    this.#headers = headers;
    this.#ended = ended;
  }

  step(): number {
    const listing = this.#listing ?? this.#begin();
    if (listing === 'later') return 0;
    if (listing === undefined) return Number.POSITIVE_INFINITY;
    const exchange = this.#exchange;
    if (!exchange.ended) exchange.write(listing.take(nodesPerSlice).slice());
    if (!exchange.ended && !listing.isWhole) return 0;
    this.#store.listings.end();
    exchange.end();
    this.#ended(200);
    return Number.POSITIVE_INFINITY;
  }

  #begin(): Listing | 'later' | undefined {
    if (this.#exchange.ended) return undefined;
    if (!this.#store.listings.begin()) return 'later';
    const listing = this.#read();
    if (isFault(listing)) {
      this.#store.listings.end();
      const response = faultResponse(listing);
      this.#exchange.answer(response);
      this.#ended(response.status);
      return undefined;
    }
    this.#exchange.begin(200, this.#headers());
    this.#listing = listing;
    return listing;
  }
}
