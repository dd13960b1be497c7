/** The response to a read, written in slices. Between them, nothing may change in the store. */
import type { Bytes } from '../base/bytes.js';
import { Phrase, writeAscii } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';
import { byPath, type Node } from './node.js';
import { writeHead, writeNode, writeTail } from './node-json.js';

/** How much of a directory is listed. */
export interface Scope {
  /** All levels below it, instead of one. */
  readonly recursive: boolean;
  readonly sorted: boolean;
}

/** A directory whose children are being written. */
interface Open {
  readonly node: Node;
  readonly children: readonly Node[];
  next: number;
}

const usualNodeBytes = 500;
const out = new Writer();
const beforeNode = new Phrase('{"action":"get","node":');

export class Listing {
  readonly #scope: Scope;
  readonly #nowMs: number;
  readonly #open: Open[] = [];
  /** The node that was asked for, until it is begun. */
  #top: Node | undefined;

  constructor(node: Node, scope: Scope, nowMs: number) {
    this.#scope = scope;
    this.#nowMs = nowMs;
    this.#top = node;
  }

  get isWhole(): boolean {
    return this.#top === undefined && this.#open.length === 0;
  }

  /** Writes up to `max` more nodes, or fewer if they are large. The next call of any listing reuses the memory. */
  take(max: number): Bytes {
    out.reset();
    if (this.#top !== undefined) {
      beforeNode.writeTo(out);
      this.#begin(this.#top, true);
      this.#top = undefined;
    }
    for (let left = max; left > 0 && out.at < max * usualNodeBytes; left--) {
      const last = this.#open.at(-1);
      if (last === undefined) break;
      const child = last.children[last.next];
      if (child === undefined) this.#end(last);
      else {
        if (last.next++ > 0) writeAscii(out, ',');
        this.#begin(child, this.#scope.recursive);
      }
    }
    if (this.isWhole) writeAscii(out, '}\n');
    return out.bytes.subarray(0, out.at);
  }

  #begin(node: Node, isListed: boolean): void {
    const children = isListed && node.children !== undefined ? shownIn(node.children, this.#scope.sorted) : [];
    if (children.length === 0) return writeNode(out, node, node.content, this.#nowMs);
    writeHead(out, node, node.content, this.#nowMs);
    writeAscii(out, ',"nodes":[');
    this.#open.push({ node, children, next: 0 });
  }

  #end({ node }: Open): void {
    writeAscii(out, ']');
    writeTail(out, node.content);
    this.#open.pop();
  }
}

function shownIn(children: ReadonlyMap<string, Node>, sorted: boolean): readonly Node[] {
  const shown = [...children.values()].filter(({ isHidden }) => !isHidden);
  return sorted ? shown.sort(byPath) : shown;
}
