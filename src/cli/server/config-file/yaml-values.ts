/** Converts YAML nodes to the same values that Go's library would produce. */
import type * as Yaml from 'yaml';
import { lineAt } from '../../../base/text/text-file.js';
import { plainScalar } from './yaml-scalar.js';

export type Table = Readonly<Record<string, unknown>>;

export const isTable = (value: unknown): value is Table =>
  value !== null && typeof value === 'object' && !Array.isArray(value);

/** Limits alias expansion, which can blow up a small file exponentially. */
const valuesMax = 100_000;
/** Limits nesting, because `yaml.visit` copies the path at each node, which takes seconds at thousands of levels. */
const depthMax = 1000;
const standardTag = 'tag:yaml.org,2002:';

export class YamlValues {
  readonly #yaml: typeof Yaml;
  /** The source text with its original line separators. Node offsets index into it. */
  readonly #text: string;
  readonly #aliasTargets = new Map<Yaml.Alias, Yaml.Node | undefined>();
  /** The aliases currently being expanded, for detecting cycles. */
  readonly #expanding = new Set<Yaml.Alias>();
  #count = 0;

  constructor(yaml: typeof Yaml, document: Yaml.Document, text: string) {
    this.#yaml = yaml;
    this.#text = text;
    const anchors = new Map<string, Yaml.Node>();
    yaml.visit(document, {
      Node: (_, node, path) => {
        if (path.length > depthMax) throw this.#error(node, 'values are nested too deeply');
        if (yaml.isAlias(node)) this.#aliasTargets.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
        if (/[^\w-]/.test((yaml.isAlias(node) ? node.source : node.anchor) ?? ''))
          throw this.#error(node, 'an anchor name may contain only letters, digits, "_" and "-"');
      },
    });
  }

  /** Converts a node. Throws if it is invalid, or if Go's library would parse it differently. */
  convert(node: unknown): unknown {
    const { isAlias, isCollection, isMap, isScalar, isSeq } = this.#yaml;
    if (++this.#count > valuesMax) throw new Error('document contains excessive aliasing');
    if (isAlias(node)) return this.#expand(node);
    if (isScalar(node)) return this.#scalar(node);
    if (isCollection(node) && node.flow === true) this.#checkFlow(node);
    if (isSeq(node)) return node.items.map((item) => this.convert(item));
    return isMap(node) ? this.#table(node) : null;
  }

  /** Rejects flow collections that Go's library would tokenize differently from the specification. */
  #checkFlow({ items }: Yaml.YAMLMap | Yaml.YAMLSeq): void {
    const { isPair, isScalar } = this.#yaml;
    for (const item of items) {
      if (!isPair(item) || !isScalar(item.key)) continue;
      // The parser would mistake the text after a key without ":" for a tag or an anchor.
      if (item.value === null && /^(?:\s|#.*\n)*[!&]/.test(this.#text.slice(item.key.range?.[1])))
        throw this.#error(item.key, 'a ":" must follow the key');
      // Reject multi-line keys, or a JSON-style comment would merge into the next key and hide that setting.
      if (item.value !== null && this.#sourceOf(item.key).includes('\n'))
        throw this.#error(item.key, 'a key inside brackets must be on one line; a comment begins with "#"');
    }
    for (const node of items.flatMap((item) => (isPair(item) ? [item.key, item.value] : [item]))) {
      if (!isScalar(node) || node.type !== 'PLAIN') continue;
      const [, end = 0] = node.range ?? [];
      if (node.source?.includes('?')) throw this.#error(node, 'a value containing "?" must be quoted inside brackets');
      if (/^\s*:[,[\]{}]/.test(this.#text.slice(end, end + 80))) throw this.#error(node, 'a space must follow ":"');
      // Go's library rejects `::1` too, but we accept it because it is not a typo.
      if (node.tag === undefined && /^:(?!:[\da-f:.]*$)/i.test(node.source ?? ''))
        throw this.#error(node, 'unquoted text inside brackets must not begin with ":"');
      if (node.tag !== undefined && node.source === '') throw this.#error(node, 'a tag has no value');
    }
  }

  #expand(alias: Yaml.Alias): unknown {
    const node = this.#aliasTargets.get(alias);
    if (node === undefined) throw this.#error(alias, 'unknown anchor referenced; quote a value that begins with "*"');
    if (this.#expanding.has(alias)) throw this.#error(alias, 'the value of an anchor contains itself');
    this.#expanding.add(alias);
    const value = this.convert(node);
    this.#expanding.delete(alias);
    return value;
  }

  /** Converts a mapping. As in Go's library, a merge overrides earlier keys, and the first of several merged tables wins. */
  #table({ items }: Yaml.YAMLMap): Table {
    const entries: (readonly [string, unknown])[] = [];
    for (const { key, value } of items) {
      if (this.#yaml.isScalar(key) && key.source === '<<' && key.type === 'PLAIN') {
        for (const table of [this.convert(value)].flat().reverse()) {
          if (!isTable(table)) throw this.#error(key, 'map merge requires map or sequence of maps as the value');
          for (const entry of Object.entries(table)) entries.push(entry);
        }
        continue;
      }
      const name = this.convert(key);
      if (typeof name === 'object')
        throw this.#error(key as Yaml.Node, 'invalid map key: it is empty, a table or a list');
      entries.push([String(name), this.convert(value)]);
    }
    return Object.fromEntries(entries);
  }

  #scalar(node: Yaml.Scalar): unknown {
    const { tag, type, range } = node;
    const raw = this.#sourceOf(node);
    if (/[\u2028\u2029]/.test(raw))
      throw this.#error(node, 'a value contains the line separator U+2028 or U+2029; write it as "\\L" or "\\P"');
    if (type === 'QUOTE_DOUBLE' && /\\\n[ \t]*\n/.test(raw))
      throw this.#error(node, 'an empty line follows a backslash; write it as "\\n"');
    const isBlockAtEof = type?.startsWith('BLOCK') === true && range?.[1] === this.#text.length;
    const source = isBlockAtEof ? trimLastBlock(node.source ?? '', raw) : (node.source ?? '');
    if (tag === undefined) return type === 'PLAIN' ? plainScalar(source) : source;
    const name = tag.replace(standardTag, '');
    if (name === 'binary') return Buffer.from(source, 'base64').toString();
    return ['bool', 'int', 'float', 'null'].includes(name) ? plainScalar(source) : source;
  }

  #sourceOf({ range }: Yaml.Node): string {
    return this.#text.slice(range?.[0], range?.[1]);
  }

  #error({ range }: Yaml.Node, reason: string): Error {
    return new Error(`line ${lineAt(this.#text, range?.[0] ?? 0)}: ${reason}`);
  }
}

/** Removes the newline that the `yaml` package adds to a block scalar at the end of a file without a final newline. */
function trimLastBlock(value: string, raw: string): string {
  const lastLine = raw.slice(raw.lastIndexOf('\n') + 1);
  const isPartOfValue = lastLine.trim() !== '' || (lastLine !== '' && /\n[ \t]+\n$/.test(value));
  return isPartOfValue ? value.replace(/\n$/, '') : value;
}
