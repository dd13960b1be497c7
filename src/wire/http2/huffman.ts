/**
 * The Huffman code of HPACK. Source: RFC 7541, appendix B.
 *
 * The code is canonical: codes are numbered in order of length, then of symbol, so the lengths alone define it. The
 * decoder walks a table four bits at a time. From each node of the code tree, four bits lead to another node and
 * complete at most one symbol on the way, because no code is shorter than five bits.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';

/** Code length of each byte value, in bits. */
const codeLengths: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28,
  28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6,
  5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23,
  22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22,
  23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26,
  20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27,
  27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27,
  27, 27, 27, 26,
];
const endOfString = 256;
const endOfStringBits = 30;

/** Codes by symbol, right-aligned in `bits`. The tests also use them to encode. */
export const huffmanCodes: readonly { readonly code: number; readonly bits: number }[] = assignCodes();

function assignCodes() {
  const codes: { code: number; bits: number }[] = [];
  const bySize = [...codeLengths.keys()].sort((a, b) => lengthOf(a) - lengthOf(b) || a - b);
  let code = -1;
  let bits = lengthOf(bySize[0] as number);
  for (const symbol of bySize) {
    code = (code + 1) * 2 ** (lengthOf(symbol) - bits);
    bits = lengthOf(symbol);
    codes[symbol] = { code, bits };
  }
  codes[endOfString] = { code: 2 ** endOfStringBits - 1, bits: endOfStringBits };
  return codes;
}

function lengthOf(symbol: number): number {
  return codeLengths[symbol] as number;
}

/** A step is `node << 10 | emitFlag | symbol`, or `invalidStep`. */
const emitFlag = 0x200;
const invalidStep = -1;
/** Built lazily, because many short-lived clients never receive a Huffman-coded string. */
let table: ReturnType<typeof buildSteps> | undefined;

/** Builds the code tree, and then the step table: where each group of four bits leads from each inner node. */
function buildSteps() {
  const root = 0;
  // The children of node n are at 2n and 2n + 1. A child is the number of an inner node, or `~symbol`.
  const children: number[] = [0, 0];
  huffmanCodes.forEach(({ code, bits }, symbol) => {
    let node = root;
    for (let bit = bits - 1; bit > 0; bit--) {
      const at = node * 2 + (Math.floor(code / 2 ** bit) & 1);
      if (children[at] === 0) {
        children[at] = children.length / 2;
        children.push(0, 0);
      }
      node = children[at] as number;
      check(node > 0, 'no Huffman code is a prefix of another');
    }
    children[node * 2 + (code & 1)] = ~symbol;
  });
  const nodes = children.length / 2;
  const steps = new Int32Array(nodes * 16).fill(invalidStep);
  for (let node = 0; node < nodes; node++) {
    for (let nibble = 0; nibble < 16; nibble++) steps[node * 16 + nibble] = walk(children, node, nibble);
  }
  return { steps, mayEnd: paddingNodes(children) };
}

function walk(children: readonly number[], from: number, nibble: number): number {
  let node = from;
  let emitted = 0;
  for (let bit = 3; bit >= 0; bit--) {
    const next = children[node * 2 + ((nibble >> bit) & 1)] as number;
    if (next >= 0) {
      node = next;
      continue;
    }
    if (~next === endOfString) return invalidStep;
    emitted = emitFlag | ~next;
    node = 0;
  }
  return (node << 10) | emitted;
}

/** Marks the nodes where a string may end: the root, and up to seven one-bits of padding after the last symbol. */
function paddingNodes(children: readonly number[]): Uint8Array {
  const mayEnd = new Uint8Array(children.length / 2);
  let node = 0;
  for (let bits = 0; bits < 8; bits++) {
    mayEnd[node] = 1;
    node = children[node * 2 + 1] as number;
  }
  return mayEnd;
}

let scratch = new Uint8Array(4096);

/**
 * Decodes a Huffman-coded string to Latin-1 text. Returns undefined if it is malformed. Every code has at least five
 * bits, so the text is at most 1.6 times as long as the input.
 */
export function decodeHuffman(bytes: Bytes, start: number, end: number): string | undefined {
  table ??= buildSteps();
  const { steps, mayEnd } = table;
  if (scratch.length < (end - start) * 2) scratch = new Uint8Array((end - start) * 2);
  const text = scratch;
  let length = 0;
  let node = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    let step = steps[(node << 4) | (byte >> 4)] as number;
    if (step < 0) return undefined;
    if ((step & emitFlag) !== 0) text[length++] = step;
    step = steps[((step >> 10) << 4) | (byte & 15)] as number;
    if (step < 0) return undefined;
    if ((step & emitFlag) !== 0) text[length++] = step;
    node = step >> 10;
  }
  return mayEnd[node] === 1 ? latin1(text, 0, length) : undefined;
}

/** Converts each byte to one character. */
export function latin1(bytes: Bytes, start: number, end: number): string {
  if (end - start > 4096) return latin1(bytes, start, start + 4096) + latin1(bytes, start + 4096, end);
  let text = '';
  let at = start;
  for (; end - at >= 8; at += 8) {
    text += String.fromCharCode(
      bytes[at] as number,
      bytes[at + 1] as number,
      bytes[at + 2] as number,
      bytes[at + 3] as number,
      bytes[at + 4] as number,
      bytes[at + 5] as number,
      bytes[at + 6] as number,
      bytes[at + 7] as number,
    );
  }
  for (; at < end; at++) text += String.fromCharCode(bytes[at] as number);
  return text;
}
