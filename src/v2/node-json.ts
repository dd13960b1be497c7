/** How clients see a node. What is empty is left out, except the value of a file. */

import { writeAscii, writeInteger } from '../wire/ascii.js';
import type { Writer } from '../wire/proto/writer.js';
import { writeString } from './json-bytes.js';
import { type Content, type Node, permanent } from './node.js';
import { timeText } from './time-text.js';

/** The node without its children, as it is or was with `content`. */
export function writeNode(out: Writer, node: Node, content: Content, nowMs: number): void {
  writeHead(out, node, content, nowMs);
  writeTail(out, content);
}

/** A node that is gone has neither value nor TTL. */
export function writeGoneNode(out: Writer, node: Node, content: Content): void {
  writeKey(out, node);
  writeTail(out, content);
}

/** The first half of a node, before its children. */
export function writeHead(out: Writer, node: Node, { value, expiresMs }: Content, nowMs: number): void {
  if (node.path === '') return writeAscii(out, '{"dir":true');
  writeKey(out, node);
  if (node.children === undefined) {
    writeAscii(out, ',"value":"');
    out.raw(value.bytes, value.start, value.end);
    writeAscii(out, '"');
  }
  if (expiresMs === permanent) return;
  writeAscii(out, `,"expiration":"${timeText(expiresMs)}"`);
  writeUnlessZero(out, ',"ttl":', Math.ceil((expiresMs - nowMs) / 1000));
}

/** The rest of a node. */
export function writeTail(out: Writer, { created, modified }: Content): void {
  writeUnlessZero(out, ',"modifiedIndex":', modified);
  writeUnlessZero(out, ',"createdIndex":', created);
  writeAscii(out, '}');
}

function writeKey(out: Writer, { path, children }: Node): void {
  writeAscii(out, '{"key":"');
  writeString(out, path);
  writeAscii(out, children === undefined ? '"' : '","dir":true');
}

function writeUnlessZero(out: Writer, name: string, number: number): void {
  if (number === 0) return;
  writeAscii(out, name);
  writeInteger(out, number);
}
