/**
 * Reads every YAML file, with the syntax of Go's library, which etcd and Helm use. Callers say how values are typed.
 *
 * The `yaml` package implements YAML 1.2, so we normalize YAML 1.1's extra line breaks beforehand. Reading yields between
 * slices, because a large file would block a running member.
 */
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import type { Work } from '../base/tasks/work.js';
import { lineAt } from '../base/text/text-file.js';

export interface YamlError {
  readonly code: Yaml.ErrorCode | 'UNCLOSED';
  /** It has no excerpt from the file, which could contain a password. */
  readonly message: string;
  readonly line: number;
  readonly column: number;
}

export interface YamlFile {
  /** There is at least one. */
  readonly documents: readonly Yaml.Document.Parsed[];
  /** The text that the offsets of nodes refer to. */
  readonly text: string;
  /** The errors of all documents, repeated keys included. */
  readonly errors: readonly YamlError[];
}

type Options = Yaml.ParseOptions & Yaml.DocumentOptions & Yaml.SchemaOptions;

/** Loads the package lazily, because most starts read no YAML and it doubles the load time of the options. */
export function loadYaml(): typeof Yaml {
  library ??= createRequire(import.meta.url)('yaml') as typeof Yaml;
  return library;
}
let library: typeof Yaml | undefined;

const lexemesPerSlice = 500;
/** YAML 1.2 errors that Go's library does not raise, and that do not affect any value. */
const ignoredErrors = /^(?:Comments must be separated from other tokens|Unresolved tag)/;
/** The most continuation lines to re-indent. Go accepts them unindented in quoted strings and flow collections. */
const unindentedLinesMax = 200;
const indentation = ' '.repeat(32);
export const documentMarker = /^(?:---|\.\.\.)(?:[ \t\n\u2028\u2029]|$)/;

export const normalizeYaml = (content: string): string => content.replace(/^\ufeff/, '').replace(/\r\n?|\x85/g, '\n');

/** Parses YAML, indenting continuation lines that only Go's library accepts. If that fails, returns the original errors. */
export function* readYaml(content: string, options: Options): Work<YamlFile> {
  const source = normalizeYaml(content);
  let text = source;
  for (let lines = 0; lines <= unindentedLinesMax; lines++) {
    text = yield* withoutCommentsBeforeValues(text);
    const start = yield* firstUnindentedLine(withLineFeeds(text));
    if (start === undefined) {
      const indented = yield* parse(text, options);
      if (lines === 0 || indented.errors.every(({ code }) => code === 'DUPLICATE_KEY')) return indented;
      break;
    }
    if (start >= text.length || documentMarker.test(text.slice(start))) break;
    text = text.slice(0, start) + indentation + text.slice(start);
  }
  const file = yield* parse(source, options);
  const unclosedAt = yield* firstUnindentedLine(withLineFeeds(source));
  if (unclosedAt === undefined) return file;
  // The parser can miss this error, because it mistakes an escaped quote at the end of a line for a closing quote.
  const unclosed = errorAt(source, unclosedAt - 1, 'UNCLOSED', 'missing closing quote');
  return { ...file, errors: [...file.errors, unclosed] };
}

function* parse(text: string, options: Options): Work<YamlFile> {
  const { Parser, Composer } = loadYaml();
  const lines = withLineFeeds(text);
  const parser = new Parser();
  const tokens: Yaml.CST.Token[] = [];
  for (const lexeme of lexemesOf(lines)) {
    if (lexeme === undefined) yield;
    else tokens.push(...parser.next(lexeme));
  }
  const documents = [...new Composer(options).compose([...tokens, ...parser.end()], true, text.length)];
  const found = documents.flatMap(({ errors }) => errors).filter(({ message }) => !ignoredErrors.test(message));
  const errors: YamlError[] = [];
  for (const { pos, code, message } of found) {
    errors.push(errorAt(lines, pos[0], code, message.replace(/(?:: | \\|\n).*/s, '')));
    yield;
  }
  return { documents, text, errors };
}

function errorAt(text: string, offset: number, code: YamlError['code'], message: string): YamlError {
  return { code, message, line: lineAt(text, offset), column: offset - text.slice(0, offset).lastIndexOf('\n') };
}

/** Yields the lexemes, and undefined where a slice ends. */
function* lexemesOf(text: string): Iterable<string | undefined> {
  let count = 0;
  for (const lexeme of new (loadYaml().Lexer)().lex(text)) {
    yield lexeme;
    if (++count % lexemesPerSlice === 0) yield undefined;
  }
}

const withLineFeeds = (text: string): string => text.replace(/[\u2028\u2029]/g, '\n');

/**
 * Returns the offset of the first unindented line that cuts off a quoted string or flow collection in the first
 * document. Uses only the lexer, because reparsing a broken file for each line takes seconds.
 */
function* firstUnindentedLine(text: string): Work<number | undefined> {
  const { CST } = loadYaml();
  let [offset, previous, hasContent] = [0, '', false];
  for (const lexeme of lexemesOf(text)) {
    if (lexeme === undefined) {
      yield;
      continue;
    }
    if (lexeme === CST.FLOW_END) return text.lastIndexOf('\n', offset - 1) + 1;
    if (lexeme !== CST.SCALAR && lexeme !== CST.DOCUMENT) offset += lexeme.length;
    // A plain or block scalar can look like any other lexeme.
    if (previous !== CST.SCALAR) {
      if (isUnclosedString(lexeme)) return offset + 1;
      if (hasContent && documentMarker.test(lexeme)) break;
      hasContent ||= lexeme !== CST.DOCUMENT && /^[^\s#%]/.test(lexeme);
    }
    previous = lexeme;
  }
  return undefined;
}

/**
 * Blanks the comments between a key or a dash and its value, up to the first unindented line. After such a comment,
 * the `yaml` package can forget the indentation, and add the following lines to the value.
 */
function* withoutCommentsBeforeValues(source: string): Work<string> {
  // Lex again after each fix, because the tokens after such a comment may be wrong.
  for (let text = source; ;) {
    const gap = yield* firstCommentedGap(withLineFeeds(text));
    if (gap === undefined) return text;
    const blanked = text.slice(gap.start, gap.end).replace(/[ \t]*#.*/g, (comment) => ' '.repeat(comment.length));
    text = text.slice(0, gap.start) + blanked + text.slice(gap.end);
  }
}

/** Finds the first gap with a comment line between an indicator, anchor or tag and an indented token. */
function* firstCommentedGap(text: string): Work<{ start: number; end: number } | undefined> {
  const { CST } = loadYaml();
  let [offset, previous] = [0, ''];
  let start: number | undefined;
  for (const lexeme of lexemesOf(text)) {
    if (lexeme === undefined) {
      yield;
      continue;
    }
    const isScalar = previous === CST.SCALAR;
    if (lexeme === CST.FLOW_END || (!isScalar && isUnclosedString(lexeme))) break;
    const end = offset;
    if (lexeme !== CST.SCALAR && lexeme !== CST.DOCUMENT) offset += lexeme.length;
    previous = lexeme;
    if (!isScalar && /^[ \t\n#]/.test(lexeme)) continue;
    if (start !== undefined && text[end - 1] !== '\n' && /\n[ \t]*#/.test(text.slice(start, end)))
      return { start, end };
    start = !isScalar && /^(?:[-?:]$|[&!])/.test(lexeme) ? offset : undefined;
  }
  return undefined;
}

function isUnclosedString(lexeme: string): boolean {
  const quote = lexeme[0];
  if (quote !== '"' && quote !== "'") return false;
  const unescaped = lexeme.slice(1).replace(quote === '"' ? /\\./gs : /''/g, '');
  return !unescaped.endsWith(quote);
}
