/** A change event of the v2 store. Its JSON is encoded once, and shared by the response, watchers and storage. */
import { type Bytes, text } from '../base/bytes.js';
import { Slab } from '../base/collections/slab.js';
import { AsciiLiteral, writeAscii } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';
import type { Content, Node } from './node.js';
import { writeNode, writeRemovedNode } from './node-json.js';

export type Action = 'create' | 'set' | 'update' | 'compareAndSwap' | 'delete' | 'compareAndDelete' | 'expire';

export interface V2Event {
  readonly action: Action;
  readonly index: number;
  /** True for a TTL refresh, which notifies no watcher. */
  readonly isRefresh: boolean;
  /** The path of the node; empty for the root. */
  readonly path: string;
  /** The event removed a directory with everything in it. */
  readonly removesDirectory: boolean;
  /** There was no such node before. */
  readonly isCreation: boolean;
  /** One line of JSON. */
  readonly line: Bytes;
}

interface Change {
  readonly action: Action;
  readonly index: number;
  readonly node: Node;
  /** The node's content after and before the change. */
  readonly now: Content;
  readonly before: Content | undefined;
  /** The file that `before` belongs to, if a directory replaced it. */
  readonly replaced?: Node | undefined;
  readonly nowMs: number;
  readonly isRefresh: boolean;
}

/** A slab suits events, because they are dropped oldest first. */
const slab = new Slab();
const out = new Writer();
const actionPrefix = new AsciiLiteral('{"action":"');
const nodePrefix = new AsciiLiteral('","node":');
const prevNodePrefix = new AsciiLiteral(',"prevNode":');

export function eventOf(change: Change): V2Event {
  const { action, index, node, before, isRefresh } = change;
  return {
    action,
    index,
    isRefresh,
    path: node.path,
    removesDirectory: (action === 'delete' || action === 'expire') && node.children !== undefined,
    isCreation: action === 'create' || (action === 'set' && before === undefined),
    line: encodeEvent(change),
  };
}

function encodeEvent({ action, node, now, before, nowMs, replaced = node }: Change): Bytes {
  out.reset();
  actionPrefix.writeTo(out);
  writeAscii(out, action);
  nodePrefix.writeTo(out);
  if (action === 'delete' || action === 'compareAndDelete' || action === 'expire') writeRemovedNode(out, node, now);
  else writeNode(out, node, now, nowMs);
  if (before !== undefined) {
    prevNodePrefix.writeTo(out);
    writeNode(out, replaced, before, nowMs);
  }
  writeAscii(out, '}\n');
  return slab.copy(out.bytes, 0, out.at);
}

/** Reads an event that was recorded as `line`. */
export function decodeEvent(line: Bytes, index: number, isRefresh: boolean): V2Event {
  type Recorded = { action: Action; node: { key: string; dir?: true }; prevNode?: object };
  const { action, node, prevNode } = JSON.parse(text(line)) as Recorded;
  return {
    action,
    index,
    isRefresh,
    path: node.key,
    removesDirectory: (action === 'delete' || action === 'expire') && node.dir === true,
    isCreation: action === 'create' || (action === 'set' && prevNode === undefined),
    line,
  };
}
