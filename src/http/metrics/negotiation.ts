/** Reads the request headers `Accept` and `Accept-Encoding`. Source: RFC 9110, section 12.5. */

export interface AcceptEntry {
  /** In lower case: `text/plain`, `gzip`, `*`. */
  readonly value: string;
  /** The `q` weight, from 0 (not acceptable) to 1. */
  readonly quality: number;
}

/** `text/plain;version=0.0.4;q=0.5, *` lists `text/plain` with quality 0.5, and `*` with 1. */
export function parseAccept(header: string): readonly AcceptEntry[] {
  return header
    .split(',')
    .map((item) => item.split(';').map((part) => part.trim().toLowerCase()))
    .filter(([value]) => value !== '')
    .map(([value = '', ...parameters]) => {
      const weight = parameters.find((parameter) => /^q\s*=/.test(parameter));
      const quality = weight === undefined ? 1 : Number(weight.slice(weight.indexOf('=') + 1));
      return { value, quality: Number.isNaN(quality) ? 0 : quality };
    });
}

/** Whether the response should be compressed. As in Prometheus' Go client, a tie goes to the uncompressed form. */
export function prefersGzip(header: string): boolean {
  const accepted = parseAccept(header);
  const best = (names: readonly string[]) =>
    Math.max(0, ...accepted.filter(({ value }) => names.includes(value)).map(({ quality }) => quality));
  return best(['gzip', '*']) > best(['identity', '*']);
}
