/** Shortens the names of members, which are often host names that differ in only a few characters. */
import { ellipsize, widthOf } from './text-width.js';

/**
 * Returns names of at most `width` columns, in the same order. If any is too long, strips their common suffix (such as
 * a domain) and then their common prefix. Distinct names stay distinct.
 */
export function shortNames(names: readonly string[], width: number): string[] {
  const allFit = (all: readonly string[][]) => all.every((parts) => widthOf(parts.join('')) <= width);
  // Chinese has no separators, so each of its characters is a part.
  let all = names.map((name) => name.split(/(?=[-._\p{Script=Han}])/u));
  const isSharedAt = (at: number) => all.every((parts) => parts.length > 1 && parts.at(at) === all[0]?.at(at));
  if (allFit(all)) return [...names];
  // The entire domain is dropped at once, and a single member keeps as much of its host name as fits.
  const isDomain = (parts: readonly string[]) => parts.some((part) => part.startsWith('.'));
  while (isSharedAt(-1) && (new Set(names).size > 1 || all.every(isDomain)))
    all = all.map((parts) => parts.slice(0, -1));
  while (!allFit(all) && isSharedAt(0)) all = all.map((parts) => parts.slice(1));
  const short = all.map((parts) => ellipsize(parts.join('').replace(/^[-._](?=.)/, ''), width));
  const isAmbiguous = (name: string, i: number) => short.some((each, j) => each === name && names[j] !== names[i]);
  return short.map((name, i) =>
    isAmbiguous(name, i) ? `${ellipsize(name, width - `#${i + 1}`.length)}#${i + 1}` : name,
  );
}
