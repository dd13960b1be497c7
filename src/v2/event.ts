/**
 * What a request did to the store. The JSON is encoded once: clients, watchers and the record of the event share its
 * bytes.
 */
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
  /** The file that had `before`, if a directory has taken its place. */
  readonly replaced?: Node | undefined;
  readonly nowMs: number;
  readonly isRefresh: boolean;
}

/** A slab suits events, because they are dropped oldest first. */
const slab = new Slab();
const out = new Writer();
const beforeAction = new AsciiLiteral('{"action":"');
const beforeNode = new AsciiLiteral('","node":');
const beforePrevious = new AsciiLiteral(',"prevNode":');

export function eventOf(change: Change): V2Event {
  const { action, index, node, before, isRefresh } = change;
  return {
    action,
    index,
    isRefresh,
    path: node.path,
    removesDirectory: (action === 'delete' || action === 'expire') && node.children !== undefined,
    isCreation: action === 'create' || (action === 'set' && before === undefined),
    line: lineOf(change),
  };
}

function lineOf({ action, node, now, before, nowMs, replaced = node }: Change): Bytes {
  out.reset();
  beforeAction.writeTo(out);
  writeAscii(out, action);
  beforeNode.writeTo(out);
  if (action === 'delete' || action === 'compareAndDelete' || action === 'expire') writeRemovedNode(out, node, now);
  else writeNode(out, node, now, nowMs);
  if (before !== undefined) {
    beforePrevious.writeTo(out);
    writeNode(out, replaced, before, nowMs);
  }
  writeAscii(out, '}\n');
  return slab.copy(out.bytes, 0, out.at);
}

/** Reads an event that was recorded as `line`. */
export function recordedEvent(line: Bytes, index: number, isRefresh: boolean): V2Event {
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
