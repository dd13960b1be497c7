/**
 * The trace context that a client sends in the headers of a call (W3C Trace Context, level 2).
 *
 *     traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
 *                  version  trace id                   span id          flags
 */
import type { Bytes } from '../../base/bytes.js';

export interface TraceContext {
  readonly traceId: Bytes;
  /** The client's span, which is the parent of the server's. Undefined if the trace begins here. */
  readonly parentId: Bytes | undefined;
  readonly flags: number;
  /** The `tracestate` header, which is propagated without being parsed. */
  readonly state: string;
}

export const traceFlag = { sampled: 1, random: 2 } as const;
const knownFlags = traceFlag.sampled | traceFlag.random;

const format = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const invalidVersion = 'ff';

/** Returns undefined if the header is invalid. The call then begins a new trace. */
export function parseTraceParent(header: string, state: string): TraceContext | undefined {
  const [, version, traceId = '', parentId = '', flagText = '', more] = format.exec(header) ?? [];
  if (version === undefined || version === invalidVersion) return undefined;
  const flags = Number.parseInt(flagText, 16);
  // Later versions may add fields and flags.
  if (version === '00' && (more !== undefined || flags > knownFlags)) return undefined;
  if (/^0+$/.test(traceId) || /^0+$/.test(parentId)) return undefined;
  return { traceId: bytesOfHex(traceId), parentId: bytesOfHex(parentId), flags: flags & knownFlags, state };
}

function bytesOfHex(hex: string): Bytes {
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}
