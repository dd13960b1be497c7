// @ts-check
/**
 * The exports of the package and their members, as the compiler sees them in the declarations.
 *
 * A path names a type by the way that a program reaches it, so renaming a type that is not exported changes no path:
 *
 *     quorate/client Etcd.get(1)     the second parameter of the method `get`
 *     quorate/client Etcd.get()<0>   the first type argument of its result, which is a promise
 *     quorate/client typeof Etcd     the value with that name, rather than the type
 *
 * The members of a type are its properties, parameters and result, and the alternatives of a union.
 */
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API, SignatureKind, SymbolFlags, TypeFlags } from 'typescript/sync';

/** @import { Checker, Symbol as TsSymbol, Type } from 'typescript/sync' */
/** @import { Surface } from './snapshot.js' */

/** @typedef {Map<string, Type[]>} Members The types that each member leads to. An alternative leads to none. */

const primitives = /** @type {const} */ ([
  [TypeFlags.String, 'string'],
  [TypeFlags.NumberLike, 'number'],
  [TypeFlags.BigIntLike, 'bigint'],
  [TypeFlags.BooleanLike, 'boolean'],
]);
const steps = /\.[^.(<]+|\((?:new ?)?\d*\)|<\d+>/g;

export class Declarations {
  /** @type {Map<string, Type>} By their paths. */
  #exports = new Map();
  /** @type {Map<number, Members>} */
  #members = new Map();
  #api;
  /** @type {Checker} */
  #checker;
  #dist;

  /** @param {string} checkout A folder with a built version of the project. */
  constructor(checkout) {
    this.#dist = realpathSync(join(checkout, 'dist'));
    const entries = entriesOf(checkout, this.#dist);
    const folder = mkdtempSync(join(tmpdir(), 'quorate-api-'));
    const config = join(folder, 'tsconfig.json');
    const typeRoots = [join(checkout, 'node_modules', '@types')];
    const compilerOptions = { module: 'nodenext', lib: ['esnext'], strict: true, types: ['node'], typeRoots };
    writeFileSync(config, JSON.stringify({ compilerOptions, files: [...entries.values()] }));
    this.#api = new API({ cwd: folder });
    const [project] = this.#api.createSnapshot({ openProjects: [config] }).getProjects();
    if (project === undefined) throw new Error(`the compiler could not open ${config}`);
    const { program, checker } = project;
    this.#checker = checker;
    for (const [entry, file] of entries) {
      const source = program.getSourceFile(file);
      const module = source && checker.getSymbolAtLocation(source);
      if (module === undefined) throw new Error(`${file} is missing: build the project first`);
      for (const symbol of checker.getExportsOfModule(module)) this.#addExport(entry, symbol);
    }
    rmSync(folder, { recursive: true });
  }

  /**
   * Describes each type once, at its shortest path. A parameter also lists its members wherever it occurs, because a
   * call may stop accepting a type that is still exported.
   *
   * @returns {Surface}
   */
  surface() {
    /** @type {Surface} */
    const surface = new Map();
    const pending = [...this.#exports].map(([path, type]) => ({ path, types: [type], isNew: true }));
    const seen = new Set([...this.#exports.values()].map(({ id }) => id));
    // The list grows while it is iterated.
    for (const { path, types, isNew } of pending) {
      const members = this.#membersOf(types);
      const names = [...members.keys()];
      const isPlain = names.every((name) => name.startsWith('<')) || (names.length === 1 && /^\w/.test(names[0] ?? ''));
      if (!isPlain || this.#exports.has(path)) surface.set(path, new Set(names));
      if (!isNew) continue;
      for (const [step, next] of members) {
        const parts = next.flatMap(alternativesOf).map((type) => (this.#isOwn(type) ? this.#genericOf(type) : type));
        const hasNew = parts.some(({ id }) => !seen.has(id));
        for (const { id } of parts) seen.add(id);
        if (hasNew || (parts.length > 0 && /\d\)$/.test(step)))
          pending.push({ path: path + step, types: next, isNew: hasNew });
      }
    }
    return surface;
  }

  /**
   * @param {string} path
   * @returns {{ has(member: string): boolean } | undefined} Undefined if the path leads nowhere.
   */
  at(path) {
    const [start = ''] = /^\S+ (?:typeof )?[\w$]+/.exec(path) ?? [];
    const first = this.#exports.get(start);
    let types = first && [first];
    for (const [step] of path.slice(start.length).matchAll(steps)) types = types && this.#membersOf(types).get(step);
    if (types === undefined) return undefined;
    const members = this.#membersOf(types);
    return { has: (member) => members.has(member) || (member.startsWith("'") && members.has('string')) };
  }

  close() {
    this.#api.close();
  }

  /**
   * @param {string} entry
   * @param {TsSymbol} exported
   */
  #addExport(entry, exported) {
    const symbol = exported.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(exported) : exported;
    if (symbol.flags & SymbolFlags.Type)
      this.#exports.set(`${entry} ${exported.name}`, this.#checker.getDeclaredTypeOfSymbol(symbol));
    // `export type` hides the value of a class.
    const value = symbol.flags & SymbolFlags.Value ? this.#checker.getTypeOfSymbol(symbol) : undefined;
    if (value !== undefined && !isTypeOnly(exported)) this.#exports.set(`${entry} typeof ${exported.name}`, value);
  }

  /**
   * @param {Type[]} types
   * @returns {Members}
   */
  #membersOf(types) {
    /** @type {Members} */
    const all = new Map();
    for (const type of types.flatMap(alternativesOf)) {
      const members = this.#members.get(type.id) ?? this.#read(type);
      this.#members.set(type.id, members);
      for (const [name, next] of members) all.set(name, [...(all.get(name) ?? []), ...next]);
    }
    return all;
  }

  /**
   * @param {Type} type No union.
   * @returns {Members}
   */
  #read(type) {
    if (type.isStringLiteralType()) return new Map([[`'${encodeURI(type.value)}'`, []]]);
    if (type.flags & TypeFlags.TypeParameter) return this.#membersOf(this.#defaultOf(type));
    const parts = type.isIntersectionType() ? type.getTypes() : [type];
    const primitive = primitives.find(([flags]) => parts.some((part) => part.flags & flags));
    if (primitive !== undefined) return new Map([[primitive[1], []]]);
    if (!type.isObjectType() && !type.isIntersectionType()) return new Map();
    const isForeign = type.isTypeReference() && !this.#isOwn(type);
    if (isForeign) return new Map(this.#checker.getTypeArguments(type).map((each, at) => [`<${at}>`, [each]]));
    return new Map([...this.#propertiesOf(type), ...this.#signaturesOf(type)]);
  }

  /**
   * @param {Type} type
   * @returns {[string, Type[]][]}
   */
  #propertiesOf(type) {
    const properties = this.#checker.getPropertiesOfType(type).filter((symbol) => this.#isPublic(symbol));
    const types = properties.length === 0 ? [] : this.#checker.getTypeOfSymbol(properties);
    // The compiler's name for `[Symbol.dispose]` is `__@dispose@12`.
    return properties.map(({ name }, at) => [
      `.${name.replace(/^__@(\w+)@\d+$/, '[$1]')}`,
      types[at] ? [types[at]] : [],
    ]);
  }

  /**
   * Overloads count as one signature.
   *
   * @param {Type} type
   * @returns {Members}
   */
  #signaturesOf(type) {
    /** @type {Members} */
    const members = new Map();
    /** @type {(step: string, next: Type | undefined) => void} */
    const add = (step, next) => void members.set(step, [...(members.get(step) ?? []), ...(next ? [next] : [])]);
    for (const signature of this.#checker.getSignaturesOfType(type, SignatureKind.Call)) {
      add('()', this.#checker.getReturnTypeOfSignature(signature));
      for (const [at, each] of signature.getParameters().entries()) add(`(${at})`, this.#checker.getTypeOfSymbol(each));
    }
    // Most constructors take internal parts, so their parameters are counted but not followed.
    for (const signature of this.#checker.getSignaturesOfType(type, SignatureKind.Construct)) {
      add('(new)', undefined);
      for (const at of signature.getParameters().keys()) add(`(new${at})`, undefined);
    }
    return members;
  }

  /**
   * A type that has become generic stays the same for programs that leave its argument out.
   *
   * @param {Type} parameter
   * @returns {Type[]}
   */
  #defaultOf(parameter) {
    const declaration = parameter.getSymbol()?.declarations[0]?.resolve();
    const node = declaration && Reflect.get(declaration, 'defaultType');
    const type = node && this.#checker.getTypeFromTypeNode(node);
    return type ? [type] : [];
  }

  /** @param {TsSymbol} symbol */
  #isPublic(symbol) {
    if (/^(__#|#)/.test(symbol.name) || !this.#isInDist(symbol)) return false;
    return !symbol.getJsDocTags(this.#checker).some(({ name }) => name === 'internal');
  }

  /** @param {Type} type */
  #isOwn(type) {
    return type.isObjectType() && this.#isInDist(type.getSymbol());
  }

  /** @param {TsSymbol | undefined} symbol */
  #isInDist(symbol) {
    const dist = this.#dist.replaceAll('\\', '/').toLowerCase();
    return symbol?.declarations.some(({ path }) => path.toLowerCase().startsWith(dist)) ?? false;
  }

  /**
   * `Pair<string>` and `Pair<Uint8Array>` are the same type here. Otherwise generic methods would lead on for ever.
   *
   * @param {Type} type
   */
  #genericOf(type) {
    return type.isTypeReference() ? type.getTarget() : type;
  }
}

/** @type {(type: Type) => readonly Type[]} */
const alternativesOf = (type) => (type.isUnionType() ? type.getTypes() : [type]);

/** @param {TsSymbol} exported */
function isTypeOnly({ declarations }) {
  /** @type {{ isTypeOnly?: boolean, parent?: { parent?: { isTypeOnly?: boolean } } } | undefined} */
  const specifier = /** @type {object | undefined} */ (declarations[0]?.resolve());
  return specifier?.isTypeOnly === true || specifier?.parent?.parent?.isTypeOnly === true;
}

/**
 * The declaration file of each import, such as `quorate/client`.
 *
 * @param {string} checkout
 * @param {string} dist
 * @returns {Map<string, string>}
 */
function entriesOf(checkout, dist) {
  /** @type {{ exports: Record<string, { types?: string, require?: { types: string } }> }} */
  const { exports } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  const files = new Map();
  for (const [entry, target] of Object.entries(exports)) {
    const types = target.require?.types ?? target.types;
    if (types) files.set(`quorate${entry.slice(1)}`, join(dist, types.replace(/^\.\/dist\/(package\/types\/)?/, '')));
  }
  return files;
}
