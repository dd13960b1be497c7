/**
 * Parses YAML or JSON settings in the dialect of Go's library.
 *
 * The `yaml` package gives only the structure. We resolve the values afterwards, as YAML 1.1 does.
 */
import { finish } from '../../../base/tasks/work.js';
import { type Parsed, parsed, parseFailure } from '../../../base/text/go-text.js';
import { lineAt } from '../../../base/text/text-file.js';
import { documentMarker, loadYaml, normalizeYaml, readYaml } from '../../../host/yaml-reader.js';
import { jsonKind } from '../options/value-types.js';
import type { Note } from '../validation/note.js';
import { isTable, type Table, YamlValues } from './yaml-values.js';

export const unmarshalErrorPrefix = 'error unmarshaling JSON: while decoding JSON: json: cannot unmarshal';
const notYaml = 'error converting YAML to JSON: yaml:';

const duplicateKeyMsg = 'the configuration file has a duplicate key; the last one is used';

/** Matches control characters other than tab and line feed. */
const controlCharacter = /(?![\t\n])[\p{Cc}\ufffe\uffff]/u;

export function readYamlTable(content: string, notes: Note[]): Parsed<Table> {
  const source = normalizeYaml(content);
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
  const { documents, text, errors } = finish(readYaml(source, { schema: 'failsafe', resolveKnownTags: false }));
  for (const { code, message, line, column } of errors) {
    if (code === 'UNCLOSED') return parseFailure(`${notYaml} line ${line}: ${message}`);
    if (code !== 'DUPLICATE_KEY') return parseFailure(`${notYaml} ${message} at line ${line}, column ${column}`);
    notes.push({ level: 'warn', msg: duplicateKeyMsg, fields: { line } });
  }
  const [document, ...others] = documents;
  const ignored = others.find(({ contents }) => contents !== null && contents.range[0] < contents.range[1]);
  if (ignored !== undefined)
    return parseFailure(
      `${notYaml} line ${lineAt(text, ignored.range[0])}: a second document begins, which etcd would ignore; merge or remove it`,
    );
  let value: unknown;
  try {
    value = (document && new YamlValues(loadYaml(), document, text).convert(document.contents)) ?? {};
  } catch (cause) {
    return parseFailure(`${notYaml} ${cause instanceof Error ? cause.message : String(cause)}`);
  }
  if (isTable(value)) return parsed(value);
  return parseFailure(`${unmarshalErrorPrefix} ${jsonKind(value)} into Go value of type embed.configYAML`);
}
