/** The JSON of a directory with its children, written in slices. Between them, nothing may change in the store. */
import { byPath, headText, type Node, nodeText, tailText } from './node.js';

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

const usualNodeLetters = 500;

export class Listing {
  readonly #scope: Scope;
  readonly #nowMs: number;
  readonly #open: Open[] = [];
  #text = '';

  constructor(node: Node, scope: Scope, nowMs: number) {
    this.#scope = scope;
    this.#nowMs = nowMs;
    this.#begin(node, true);
  }

  get isWhole(): boolean {
    return this.#open.length === 0;
  }

  /** Writes up to `max` more nodes, or fewer if they are large, and returns their text. */
  take(max: number): string {
    for (let left = max; left > 0 && this.#text.length < max * usualNodeLetters; left--) {
      const last = this.#open.at(-1);
      if (last === undefined) break;
      const child = last.children[last.next];
      if (child === undefined) this.#end(last);
      else {
        if (last.next++ > 0) this.#text += ',';
        this.#begin(child, this.#scope.recursive);
      }
    }
    const text = this.#text;
    this.#text = '';
    return text;
  }

  #begin(node: Node, isListed: boolean): void {
    const children = isListed && node.children !== undefined ? shownIn(node.children, this.#scope.sorted) : [];
    if (children.length === 0) this.#text += nodeText(node, this.#nowMs);
    else {
      this.#text += `${headText(node, this.#nowMs)},"nodes":[`;
      this.#open.push({ node, children, next: 0 });
    }
  }

  #end({ node }: Open): void {
    this.#text += `]${tailText(node, node.modified)}`;
    this.#open.pop();
  }
}

function shownIn(children: ReadonlyMap<string, Node>, sorted: boolean): readonly Node[] {
  const shown = [...children.values()].filter(({ isHidden }) => !isHidden);
  return sorted ? shown.sort(byPath) : shown;
}
