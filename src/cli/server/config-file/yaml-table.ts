/**
 * Parses YAML or JSON settings in the dialect of Go's library.
 *
 * The `yaml` package implements YAML 1.2, so we use it only for the structure. We normalize YAML 1.1's extra line
 * breaks beforehand, and resolve the values afterwards.
 */
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import { type Parsed, parsed, parseFailure } from '../../../base/text/go-text.js';
import { lineAt } from '../../../base/text/text-file.js';
import { jsonKind } from '../options/value-types.js';
import type { Note } from '../validation/note.js';
import { isTable, type Table, YamlValues } from './yaml-values.js';

export const unmarshalErrorPrefix = 'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal';
const notYaml = 'error converting YAML to JSON: yaml:';

/** Errors that Go's library tolerates, with the warning that we log for each. */
const toleratedErrors: Readonly<Record<string, string>> = {
  DUPLICATE_KEY: 'the configuration file has a duplicate key; the last one is used',
  MULTIPLE_DOCS: 'only the first document in the configuration file is used',
};
/** YAML 1.2 errors that Go's library does not raise, and that do not affect any value. */
const ignoredErrors = /^(?:Comments must be separated from other tokens|Unresolved tag)/;

/** The most continuation lines to re-indent. Go accepts them unindented in quoted strings and flow collections. */
const unindentedLinesMax = 200;
const indentation = ' '.repeat(32);
const documentMarker = /^(?:---|\.\.\.)(?:[ \t\n\u2028\u2029]|$)/;

/** Matches control characters other than tab and line feed. */
const controlCharacter = /(?![\t\n])[\p{Cc}\ufffe\uffff]/u;

export function readYamlTable(content: string, notes: Note[]): Parsed<Table> {
  // Load the parser lazily, because most starts have no configuration file and it doubles the load time of the options.
  const yaml = createRequire(import.meta.url)('yaml') as typeof Yaml;
  const source = content.replace(/^\ufeff/, '').replace(/\r\n?|\x85/g, '\n');
  const control = source.search(controlCharacter);
  if (control >= 0)
    return parseFailure(`${notYaml} line ${lineAt(source, control)}: control characters are not allowed`);
  const firstKey = source.search(/^[ \t]*[^#\n \t\u2028\u2029]/m);
  if (source[firstKey] === '\ufeff')
    return parseFailure(
      `${notYaml} line ${lineAt(source, firstKey)}: a byte order mark would make etcd ignore this key; remove it`,
    );
  if (source[firstKey] === '.' && documentMarker.test(source.slice(firstKey)))
    return parseFailure(`${notYaml} line ${lineAt(source, firstKey)}: "..." ends the document before its first key`);
  const { document, text, unclosedAt } = parseLeniently(yaml, source);
  for (const { code, message, linePos } of document.errors) {
    if (ignoredErrors.test(message)) continue;
    const msg = toleratedErrors[code];
    if (msg === undefined) return parseFailure(`${notYaml} ${firstLine(message)}`);
    notes.push({ level: 'warn', msg, fields: { line: linePos?.[0].line } });
  }
  // The parser misses this error, because it mistakes an escaped quote at the end of a line for a closing quote.
  if (unclosedAt !== undefined)
    return parseFailure(`${notYaml} line ${lineAt(source, unclosedAt - 1)}: missing closing quote`);
  let value: unknown;
  try {
    value = new YamlValues(yaml, document, text).convert(document.contents) ?? {};
  } catch (cause) {
    return parseFailure(`${notYaml} ${cause instanceof Error ? cause.message : String(cause)}`);
  }
  if (isTable(value)) return parsed(value);
  return parseFailure(`${unmarshalErrorPrefix} ${jsonKind(value)} into Go value of type embed.configYAML`);
}

/** Parses YAML, indenting continuation lines that only Go's library accepts. If that fails, returns the original errors. */
function parseLeniently(yaml: typeof Yaml, source: string) {
  const parse = (text: string, unclosedAt?: number) => ({
    text,
    unclosedAt,
    document: yaml.parseDocument(withLineFeeds(text), { schema: 'failsafe', resolveKnownTags: false }),
  });
  let text = source;
  for (let lines = 0; lines <= unindentedLinesMax; lines++) {
    text = withoutCommentsBeforeValues(yaml, text);
    const start = firstUnindentedLine(yaml, withLineFeeds(text));
    if (start === undefined) {
      const indented = parse(text);
      const { errors } = indented.document;
      if (lines === 0 || errors.every(({ code, message }) => code in toleratedErrors || ignoredErrors.test(message)))
        return indented;
      break;
    }
    if (start >= text.length || documentMarker.test(text.slice(start))) break;
    text = text.slice(0, start) + indentation + text.slice(start);
  }
  return parse(source, firstUnindentedLine(yaml, withLineFeeds(source)));
}

const withLineFeeds = (text: string): string => text.replace(/[\u2028\u2029]/g, '\n');

/**
 * Returns the offset of the first unindented line that cuts off a quoted string or flow collection in the first
 * document. Uses only the lexer, because reparsing a broken file for each line takes seconds.
 */
function firstUnindentedLine({ Lexer, CST }: typeof Yaml, text: string): number | undefined {
  let [offset, previous, hasContent] = [0, '', false];
  for (const lexeme of new Lexer().lex(text)) {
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
function withoutCommentsBeforeValues(yaml: typeof Yaml, source: string): string {
  // Lex again after each fix, because the tokens after such a comment may be wrong.
  for (let text = source; ; ) {
    const gap = firstCommentedGap(yaml, withLineFeeds(text));
    if (gap === undefined) return text;
    const blanked = text.slice(gap.start, gap.end).replace(/[ \t]*#.*/g, (comment) => ' '.repeat(comment.length));
    text = text.slice(0, gap.start) + blanked + text.slice(gap.end);
  }
}

/** Finds the first gap with a comment line between an indicator, anchor or tag and an indented token. */
function firstCommentedGap({ Lexer, CST }: typeof Yaml, text: string): { start: number; end: number } | undefined {
  let [offset, previous] = [0, ''];
  let start: number | undefined;
  for (const lexeme of new Lexer().lex(text)) {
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

/** Returns the first line of an error, without excerpts from the file, which could contain a password. */
const firstLine = (message: string): string =>
  (message.split('\n', 1)[0] ?? '').replace(/:$/, '').replace(/(?:: | \\).*(?= at line \d+, column \d+$)/, '');
