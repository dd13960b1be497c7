/**
 * A field-based three-way merge of JSON values. `base` is the common ancestor.
 *
 *     base    { "daily": 5000, "paused": false }
 *     mine    { "daily": 5000, "paused": true }      joined: { "daily": 8000, "paused": true }
 *     theirs  { "daily": 8000, "paused": false }
 *
 * Where both have changed one field, somebody must choose. A list is one field: its items have no names.
 */
import { isJson, laidOut, tokensOf } from './json';

/** An object, or anything else as its own text. */
type Node = string | ReadonlyMap<string, Node>;

export interface Conflict {
  /** `review.above` */
  readonly name: string;
  /** Undefined if the field was removed. */
  readonly mine: string | undefined;
  readonly theirs: string | undefined;
}

export interface Merge {
  readonly conflicts: readonly Conflict[];
  /** The joined text. `fromThem` names the conflicts in which their value is taken. */
  text(fromThem: ReadonlySet<string>): string;
}

/** Undefined if these are not objects, or if one of them names a field twice. */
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
    text: (fromThem) => laidOut(textOf(joined({ old, own, other }, '', ({ name }) => fromThem.has(name)))),
  };
}

type Fields = ReadonlyMap<string, Node>;
type Sides = { readonly old: Fields; readonly own: Fields; readonly other: Fields };

/** `takesTheirs` decides each conflict. */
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

/** Without its quotes, unless it could then be taken for the path of another field. */
const shownName = (name: string): string => (/^"[^".\\]+"$/.test(name) ? name.slice(1, -1) : name);

const textOf = (node: Node): string =>
  typeof node === 'string' ? node : `{${[...node].map(([name, value]) => `${name}:${textOf(value)}`).join()}}`;

function objectIn(text: string): Fields | undefined {
  if (!isJson(text)) return undefined;
  const node = new NodeReader(tokensOf(text)).node();
  return typeof node === 'object' ? node : undefined;
}

/** The tokens are those of valid JSON. */
class NodeReader {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  /** Undefined if a field is there twice. */
  node(): Node | undefined {
    const first = this.#next();
    if (first === '[') return this.#list();
    if (first !== '{') return first;
    const fields = new Map<string, Node>();
    for (let token = this.#next(); token !== '}'; token = this.#next()) {
      if (token === ',') continue;
      this.#at++;
      const value = this.node();
      // Other programs may write a name with other escapes.
      const name = JSON.stringify(JSON.parse(token));
      if (value === undefined || fields.has(name)) return undefined;
      fields.set(name, value);
    }
    return fields;
  }

  #list(): string {
    let text = '[';
    for (let depth = 1; depth > 0; ) {
      const token = this.#next();
      if (token === '[') depth++;
      else if (token === ']') depth--;
      text += token;
    }
    return text;
  }

  #next = (): string => this.#tokens[this.#at++] ?? '}';
}
