/** Writes a node as JSON for clients. Empty fields are omitted, except the value of a file. */

import { AsciiLiteral, writeAscii, writeInteger } from '../wire/ascii.js';
import type { Writer } from '../wire/proto/writer.js';
import { writeString } from './json-bytes.js';
import { type Content, type Node, noExpiry } from './node.js';
import { timeText } from './time-text.js';

const beforeKey = new AsciiLiteral('{"key":"');
const beforeValue = new AsciiLiteral(',"value":"');
const beforeTtl = new AsciiLiteral(',"ttl":');
const beforeModified = new AsciiLiteral(',"modifiedIndex":');
const beforeCreated = new AsciiLiteral(',"createdIndex":');

/** Writes the node with the given `content`, without its children. */
export function writeNode(out: Writer, node: Node, content: Content, nowMs: number): void {
  writeHead(out, node, content, nowMs);
  writeTail(out, content);
}

/** Writes a removed node, which has neither value nor TTL. */
export function writeRemovedNode(out: Writer, node: Node, content: Content): void {
  writeKey(out, node);
  writeTail(out, content);
}

/** Writes the fields that come before the node's children. */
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

/** Writes a file's JSON up to its value. Follow it with the value and `writeAfterValue`. */
export function writeBeforeValue(out: Writer, file: Node): void {
  writeKey(out, file);
  beforeValue.writeTo(out);
}

export function writeAfterValue(out: Writer, content: Content, nowMs: number): void {
  writeAscii(out, '"');
  writeExpiry(out, content, nowMs);
}

function writeExpiry(out: Writer, { expiresMs }: Content, nowMs: number): void {
  if (expiresMs === noExpiry) return;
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
