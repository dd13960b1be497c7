/** The query of a request for keys. They are percent-encoded, since they may hold any bytes. */
import { type Bytes, concatBytes, noBytes, text, utf8 } from '../base/bytes.js';

const entriesMax = 1000;
const entriesUsual = 200;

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

  get limit(): number {
    const limit = text(this.get('limit') ?? noBytes);
    return /^[1-9]\d{0,5}$/.test(limit) ? Math.min(Number(limit), entriesMax) : entriesUsual;
  }

  /** 0 for the newest; `NaN` if it is not a number. */
  get revision(): number {
    const revision = text(this.get('revision') ?? noBytes);
    return /^\d*$/.test(revision) ? Number(revision) : Number.NaN;
  }
}

function percentDecoded(value: string): Bytes {
  // With a group in the pattern, every second part is an encoded byte.
  const parts = value.split(/%([\da-f]{2})/i);
  return concatBytes(parts.map((part, i) => (i % 2 === 0 ? utf8(part) : Uint8Array.of(Number.parseInt(part, 16)))));
}
