/** Writes a node as JSON for clients. Empty fields are omitted, except the value of a file. */

import { AsciiLiteral, writeAscii, writeInteger } from '../wire/ascii.js';
import type { Writer } from '../wire/proto/writer.js';
import { writeString } from './json-bytes.js';
import { type Content, type Node, permanent } from './node.js';
import { timeText } from './time-text.js';

const beforeKey = new AsciiLiteral('{"key":"');
const beforeValue = new AsciiLiteral(',"value":"');
const beforeTtl = new AsciiLiteral(',"ttl":');
const beforeModified = new AsciiLiteral(',"modifiedIndex":');
const beforeCreated = new AsciiLiteral(',"createdIndex":');

/** The node without its children, as it is or was with `content`. */
export function writeNode(out: Writer, node: Node, content: Content, nowMs: number): void {
  writeHead(out, node, content, nowMs);
  writeTail(out, content);
}

/** A removed node has neither value nor TTL. */
export function writeRemovedNode(out: Writer, node: Node, content: Content): void {
  writeKey(out, node);
  writeTail(out, content);
}

/** The first half of a node, before its children. */
export function writeHead(out: Writer, node: Node, content: Content, nowMs: number): void {
  if (node.path === '') return writeAscii(out, '{"dir":true');
  if (node.children === undefined) {
    const { value } = content;
    writeBeforeValue(out, node);
    out.raw(value.bytes, value.start, value.end);
    writeAfterValue(out, content, nowMs);
  } else {
    writeKey(out, node);
    writeExpiry(out, content, nowMs);
  }
}

/** The first half of a file is this, its value, and `writeAfterValue`. */
export function writeBeforeValue(out: Writer, file: Node): void {
  writeKey(out, file);
  beforeValue.writeTo(out);
}

export function writeAfterValue(out: Writer, content: Content, nowMs: number): void {
  writeAscii(out, '"');
  writeExpiry(out, content, nowMs);
}

function writeExpiry(out: Writer, { expiresMs }: Content, nowMs: number): void {
  if (expiresMs === permanent) return;
  writeAscii(out, `,"expiration":"${timeText(expiresMs)}"`);
  writeUnlessZero(out, beforeTtl, Math.ceil((expiresMs - nowMs) / 1000));
}

export function writeTail(out: Writer, { created, modified }: Content): void {
  writeUnlessZero(out, beforeModified, modified);
  writeUnlessZero(out, beforeCreated, created);
  writeAscii(out, '}');
}

function writeKey(out: Writer, { path, children }: Node): void {
  beforeKey.writeTo(out);
  writeString(out, path);
  writeAscii(out, children === undefined ? '"' : '","dir":true');
}

function writeUnlessZero(out: Writer, name: AsciiLiteral, number: number): void {
  if (number === 0) return;
  name.writeTo(out);
  writeInteger(out, number);
}
