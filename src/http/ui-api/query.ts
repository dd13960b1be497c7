/** Parses the query string of a key request. Keys are percent-encoded, because they may contain any bytes. */
import { type Bytes, concatBytes, noBytes, text, utf8 } from '../../base/bytes.js';

const entriesMax = 1000;
const entriesDefault = 200;

export class Query {
  readonly #values = new Map<string, Bytes>();

  constructor(query: string) {
    for (const pair of query.split('&')) {
      const at = pair.indexOf('=');
      if (at < 0) this.#values.set(pair, noBytes);
      else this.#values.set(pair.slice(0, at), percentDecoded(pair.slice(at + 1)));
    }
  }

  get(name: string): Bytes | undefined {
    return this.#values.get(name);
  }

  /** The page size, with the default and the cap applied. `NaN` if it is invalid. */
  get limit(): number {
    const limit = this.#number('limit');
    return limit === 0 ? entriesDefault : Math.min(limit, entriesMax);
  }

  /** The requested revision: 0 for the latest, or `NaN` if it is invalid. */
  get revision(): number {
    return this.#number('revision');
  }

  /** Reads a numeric parameter, which defaults to 0. */
  #number(name: string): number {
    const digits = text(this.get(name) ?? noBytes);
    return /^\d*$/.test(digits) ? Number(digits) : Number.NaN;
  }
}

function percentDecoded(value: string): Bytes {
  // Splitting on a capture group puts the encoded bytes at the odd indexes.
  const parts = value.split(/%([\da-f]{2})/i);
  return concatBytes(parts.map((part, i) => (i % 2 === 0 ? utf8(part) : Uint8Array.of(Number.parseInt(part, 16)))));
}
