/**
 * Compares two lists of URLs by the addresses that they resolve to. `localhost` is 127.0.0.1. Other names are compared
 * as text first and resolved only if the texts differ, so that a cluster can start without a name server.
 */

import { canonicalHost, joinHostPort } from '../base/addresses/ip.js';
import { type Parsed, quote } from '../base/text/go-text.js';

/** Replaces the host names in URLs with addresses, or returns why a name cannot be resolved. */
export type Resolve = (urls: readonly string[]) => Parsed<readonly string[]>;

/** A no-op resolver, for URLs that contain only IP addresses. */
export const noResolve: Resolve = (urls) => ({ ok: true, value: urls });

/** Returns undefined if both lists are the same, or else the difference in etcd's words. */
export function urlDifference(a: readonly string[], b: readonly string[], resolve: Resolve): string | undefined {
  if (a.length !== b.length) return `len(${quoteAll(a)}) != len(${quoteAll(b)})`;
  if (firstDifference(a, b) === undefined) return undefined;
  const [left, right] = [resolve(a), resolve(b)];
  if (!left.ok) return left.why;
  if (!right.ok) return right.why;
  const differing = firstDifference(left.value, right.value);
  return differing === undefined ? undefined : `resolved urls: ${differing.map(quote).join(' != ')}`;
}

function firstDifference(a: readonly string[], b: readonly string[]): readonly [string, string] | undefined {
  const others = b.toSorted(byNormalized);
  for (const [i, url] of a.toSorted(byNormalized).entries()) {
    const other = others[i] ?? '';
    if (normalize(url) !== normalize(other)) return [url, other];
  }
  return undefined;
}

const normalize = (url: string) =>
  url
    .replace('//localhost:', '//127.0.0.1:')
    .replace(/(?<=\/\/)\[(.*)\]:/, (_, address: string) => joinHostPort(canonicalHost(address), ''));
const byNormalized = (a: string, b: string) => (normalize(a) < normalize(b) ? -1 : 1);
const quoteAll = (urls: readonly string[]) => `[${urls.map(quote).join(' ')}]`;
