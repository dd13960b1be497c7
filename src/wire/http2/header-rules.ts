/** Checks whether a header block is a well-formed message. Source: RFC 9113, sections 8.2 and 8.3. */
import { type NameKind, nameKind } from './header-field.js';
import type { HeaderBlock } from './hpack-decoder.js';

const lastPseudoKind = nameKind.status;

/** Whether this block is a valid request: each pseudo-header once and before other fields, and no forbidden fields. */
export function isRequest(block: HeaderBlock): boolean {
  let seen = 0;
  let sawRegular = false;
  for (const { kind, value } of block.fields) {
    if (kind >= nameKind.connection) return false;
    if (kind >= nameKind.authority && kind <= lastPseudoKind) {
      if (sawRegular || kind === nameKind.status || (seen & (1 << kind)) !== 0) return false;
      if (kind === nameKind.path && value === '') return false;
      seen |= 1 << kind;
    } else {
      sawRegular = true;
      if (kind === nameKind.te && value !== 'trailers') return false;
    }
  }
  return has(seen, nameKind.method) && has(seen, nameKind.path) && has(seen, nameKind.scheme);
}

function has(seen: number, kind: NameKind): boolean {
  return (seen & (1 << kind)) !== 0;
}

/** Whether this block is a valid response: `:status` first, and no other pseudo-header. */
export function isResponse(block: HeaderBlock): boolean {
  if (block.fields[0]?.kind !== nameKind.status) return false;
  for (let i = 1; i < block.fields.length; i++)
    if (!isRegularField(block.fields[i]?.kind ?? nameKind.malformed)) return false;
  return true;
}

/** Whether this block is valid as trailers, which contain no pseudo-headers. */
export function isTrailers(block: HeaderBlock): boolean {
  for (const { kind } of block.fields) if (!isRegularField(kind)) return false;
  return true;
}

function isRegularField(kind: NameKind): boolean {
  return (kind === nameKind.other || kind > lastPseudoKind) && kind < nameKind.connection;
}

/** The value of `content-length`: -1 if it is absent, undefined if it is not a number or has two different values. */
export function contentLength(block: HeaderBlock): number | undefined {
  let length = -1;
  for (const { kind, value } of block.fields) {
    if (kind !== nameKind.contentLength) continue;
    const declared = /^\d{1,15}$/.test(value) ? Number(value) : -1;
    if (declared < 0 || (length >= 0 && length !== declared)) return undefined;
    length = declared;
  }
  return length;
}
