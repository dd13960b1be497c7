/** Turns the nodes of a YAML document into the values that Go's library makes of them. */
import type * as Yaml from 'yaml';
import { lineAt } from '../../../base/saved-text.js';
import { plainScalar } from './yaml-scalar.js';

export type Table = Readonly<Record<string, unknown>>;

export const isTable = (value: unknown): value is Table =>
  value !== null && typeof value === 'object' && !Array.isArray(value);

/** Aliases of aliases can make a small file huge. */
const valuesMax = 100_000;
const standardTag = 'tag:yaml.org,2002:';

export class YamlValues {
  readonly #yaml: typeof Yaml;
  /** With the line ends of the file, at the offsets of the nodes. */
  readonly #text: string;
  readonly #anchored = new Map<Yaml.Alias, Yaml.Node | undefined>();
  /** The aliases that lead to the present node. */
  readonly #entered = new Set<Yaml.Alias>();
  #count = 0;

  constructor(yaml: typeof Yaml, document: Yaml.Document, text: string) {
    this.#yaml = yaml;
    this.#text = text;
    const anchors = new Map<string, Yaml.Node>();
    yaml.visit(document, {
      Node: (_, node) => {
        if (yaml.isAlias(node)) this.#anchored.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
        if (/[^\w-]/.test((yaml.isAlias(node) ? node.source : node.anchor) ?? ''))
          throw this.#fault(node, 'the name of an anchor may have only letters, digits, "_" and "-"');
      },
    });
  }

  /** Throws if the node is invalid, or if Go's library would see another structure in it. */
  of(node: unknown): unknown {
    const { isAlias, isCollection, isMap, isScalar, isSeq } = this.#yaml;
    if (++this.#count > valuesMax) throw new Error('document contains excessive aliasing');
    if (isAlias(node)) return this.#aliased(node);
    if (isScalar(node)) return this.#scalar(node);
    if (isCollection(node) && node.flow === true) this.#checkFlow(node);
    if (isSeq(node)) return node.items.map((item) => this.of(item));
    return isMap(node) ? this.#table(node) : null;
  }

  /** Between brackets, Go's library ends values and tags at other characters than the specification. */
  #checkFlow({ items }: Yaml.YAMLMap | Yaml.YAMLSeq): void {
    const { isPair, isScalar } = this.#yaml;
    for (const node of items.flatMap((item) => (isPair(item) ? [item.key, item.value] : [item]))) {
      if (!isScalar(node) || node.type !== 'PLAIN') continue;
      const [, end = 0] = node.range ?? [];
      if (node.source?.includes('?')) throw this.#fault(node, 'between brackets, a value with "?" must be quoted');
      if (/^\s*:[,[\]{}]/.test(this.#text.slice(end, end + 80))) throw this.#fault(node, 'a space must follow ":"');
      if (node.tag !== undefined && node.source === '') throw this.#fault(node, 'a tag has no value');
    }
  }

  #aliased(alias: Yaml.Alias): unknown {
    const node = this.#anchored.get(alias);
    if (node === undefined) throw this.#fault(alias, 'unknown anchor referenced; quote a value that begins with "*"');
    if (this.#entered.has(alias)) throw this.#fault(alias, 'the value of an anchor contains itself');
    this.#entered.add(alias);
    const value = this.of(node);
    this.#entered.delete(alias);
    return value;
  }

  /** A merge replaces the keys before it, unlike in the specification. Of several merged tables, the first counts. */
  #table({ items }: Yaml.YAMLMap): Table {
    const entries: (readonly [string, unknown])[] = [];
    for (const { key, value } of items) {
      if (this.#yaml.isScalar(key) && key.source === '<<' && key.type === 'PLAIN') {
        for (const table of [this.of(value)].flat().reverse()) {
          if (!isTable(table)) throw this.#fault(key, 'map merge requires map or sequence of maps as the value');
          for (const entry of Object.entries(table)) entries.push(entry);
        }
      } else entries.push([String(this.of(key)), this.of(value)]);
    }
    return Object.fromEntries(entries);
  }

  #scalar(node: Yaml.Scalar): unknown {
    const { tag, type, range } = node;
    const written = this.#text.slice(range?.[0], range?.[1]);
    if (/[\u2028\u2029]/.test(written))
      throw this.#fault(node, 'a value contains the line separator U+2028 or U+2029; write it as "\\L" or "\\P"');
    if (type === 'QUOTE_DOUBLE' && /\\\n[ \t]*\n/.test(written))
      throw this.#fault(node, 'an empty line follows a backslash; write it as "\\n"');
    const isCutBlock = type?.startsWith('BLOCK') === true && range?.[1] === this.#text.length;
    const source = isCutBlock ? lastBlock(node.source ?? '', written) : (node.source ?? '');
    if (tag === undefined) return type === 'PLAIN' ? plainScalar(source) : source;
    const name = tag.replace(standardTag, '');
    if (name === 'binary') return Buffer.from(source, 'base64').toString();
    return ['bool', 'int', 'float', 'null'].includes(name) ? plainScalar(source) : source;
  }

  #fault({ range }: Yaml.Node, why: string): Error {
    return new Error(`line ${lineAt(this.#text, range?.[0] ?? 0)}: ${why}`);
  }
}

/** The package ends a block with a line break even if its last line is that of the file, and has none. */
function lastBlock(value: string, written: string): string {
  const lastLine = written.slice(written.lastIndexOf('\n') + 1);
  const isPartOfValue = lastLine.trim() !== '' || (lastLine !== '' && /\n[ \t]+\n$/.test(value));
  return isPartOfValue ? value.replace(/\n$/, '') : value;
}
