/**
 * A field-based three-way merge of JSON values. `base` is the common ancestor.
 *
 *     base    { "daily": 5000, "paused": false }
 *     mine    { "daily": 5000, "paused": true }      merged: { "daily": 8000, "paused": true }
 *     theirs  { "daily": 8000, "paused": false }
 *
 * If both sides changed a field, the user must choose. An array counts as one field, because its items have no names.
 */
import { isJson, prettyPrint, tokensOf } from './json';

/** An object's fields, or the source text of any other value. */
type Node = string | ReadonlyMap<string, Node>;

export interface Conflict {
  /** The field's path, such as `review.above`. */
  readonly name: string;
  /** Undefined if the field was removed. */
  readonly mine: string | undefined;
  readonly theirs: string | undefined;
}

export interface Merge {
  readonly conflicts: readonly Conflict[];
  /** Returns the merged text. `fromThem` lists the conflicts that are resolved with their value. */
  text(fromThem: ReadonlySet<string>): string;
}

/** Merges JSON objects. Returns undefined if an input is not an object, or has a duplicate field. */
export function merged(base: string, mine: string, theirs: string): Merge | undefined {
  const [old, own, other] = [base, mine, theirs].map(objectIn);
  if (old === undefined || own === undefined || other === undefined) return undefined;
  const conflicts: Conflict[] = [];
  joined({ old, own, other }, '', (conflict) => {
    conflicts.push(conflict);
    return false;
  });
  return {
    conflicts,
    text: (fromThem) => prettyPrint(textOf(joined({ old, own, other }, '', ({ name }) => fromThem.has(name)))),
  };
}

type Fields = ReadonlyMap<string, Node>;
type Sides = { readonly old: Fields; readonly own: Fields; readonly other: Fields };

/** Merges one node recursively. `takesTheirs` resolves each conflict. */
function joined({ old, own, other }: Sides, path: string, takesTheirs: (conflict: Conflict) => boolean): Fields {
  const fields = new Map<string, Node>();
  for (const name of new Set([...other.keys(), ...own.keys()])) {
    const [was, mine, theirs] = [old.get(name), own.get(name), other.get(name)];
    const [wasText, mineText, theirsText] = [was, mine, theirs].map((node) => node && textOf(node));
    const fieldPath = `${path}${shownName(name)}`;
    const isConflict = mineText !== theirsText && mineText !== wasText && theirsText !== wasText;
    let value = mineText === wasText ? theirs : mine;
    if (isConflict && typeof mine === 'object' && typeof theirs === 'object') {
      const before = typeof was === 'object' ? was : new Map<string, Node>();
      value = joined({ old: before, own: mine, other: theirs }, `${fieldPath}.`, takesTheirs);
    } else if (isConflict && takesTheirs({ name: fieldPath, mine: mineText, theirs: theirsText })) value = theirs;
    if (value !== undefined) fields.set(name, value);
  }
  return fields;
}

/** Unquotes a field name, unless that would make its path ambiguous. */
const shownName = (name: string): string => (/^"[^".\\]+"$/.test(name) ? name.slice(1, -1) : name);

const textOf = (node: Node): string =>
  typeof node === 'string' ? node : `{${[...node].map(([name, value]) => `${name}:${textOf(value)}`).join()}}`;

function objectIn(text: string): Fields | undefined {
  if (!isJson(text)) return undefined;
  const node = new NodeReader(tokensOf(text)).node();
  return typeof node === 'object' ? node : undefined;
}

/** Builds nodes from the tokens of valid JSON. */
class NodeReader {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  /** Reads the next value. Returns undefined if it has a duplicate field. */
  node(): Node | undefined {
    const first = this.#next();
    if (first === '[') return this.#list();
    if (first !== '{') return first;
    const fields = new Map<string, Node>();
    for (let token = this.#next(); token !== '}'; token = this.#next()) {
      if (token === ',') continue;
      this.#at++;
      const value = this.node();
      // Normalize the name, because other programs may escape it differently.
      const name = JSON.stringify(JSON.parse(token));
      if (value === undefined || fields.has(name)) return undefined;
      fields.set(name, value);
    }
    return fields;
  }

  #list(): string {
    let text = '[';
    for (let depth = 1; depth > 0;) {
      const token = this.#next();
      if (token === '[') depth++;
      else if (token === ']') depth--;
      text += token;
    }
    return text;
  }

  #next = (): string => this.#tokens[this.#at++] ?? '}';
}
