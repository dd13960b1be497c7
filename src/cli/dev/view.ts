/**
 * Merges several logs into one view. Each line starts with its member's name in that member's colour, and the message
 * comes before its fields:
 *
 *     m2 │ 15:23:31.497 info  raft: 5e7f became leader at term 2  term=2
 */

import { styleText } from 'node:util';
import { parseJson, scalarText } from '../../base/text/json.js';
import { visibleText } from '../../base/text/visible-text.js';

export interface ViewOptions {
  readonly color: boolean;
  /** Longer lines are truncated. `Infinity` disables truncation. */
  readonly columns: number;
}

type Color = Parameters<typeof styleText>[0];

const memberColors: readonly Color[] = [
  'cyan',
  'magenta',
  'blue',
  'green',
  'yellow',
  'cyanBright',
  'magentaBright',
  'blueBright',
];
const levelColors: Readonly<Record<string, Color>> = { warn: 'yellow', error: 'red', panic: 'red', fatal: 'red' };
/** Fields to omit after the message. The first four appear elsewhere in the line, and the rest are noise here. */
const omitted = new Set(['level', 'ts', 'logger', 'msg', 'caller', 'stacktrace', 'cluster-id', 'local-member-id']);
const levelWidth = 5;
/** Shorter IDs are not replaced by names, because they could match unrelated text. */
const minIdLength = 8;

type Piece = { readonly text: string; readonly color: Color | undefined };

/** Formats one line of a member's log. `index` is the member's position, counted from 0. */
export function memberLine(name: string, index: number, line: string, options: ViewOptions): string {
  const memberColor = memberColors[index % memberColors.length];
  const pieces: Piece[] = [{ text: `${name} │ `, color: memberColor }, ...piecesOf(line)];
  return render(pieces, options);
}

/** Formats a line from `quorate dev` itself. */
export function statusLine(text: string, options: ViewOptions): string {
  return render([{ text: `── ${text}`, color: 'bold' }], { ...options, columns: Number.POSITIVE_INFINITY });
}

const clusterEvents =
  /elected leader|lost leader|changed leader|became leader|ready to serve|(added|removed|promoted|updated) member|snapshot|closed etcd|cluster version|lease|alarm|corrupt/;
/** Warnings to hide, because they matter only in production or repeat what another line says. */
const knownWarnings =
  /^Running http and grpc server on single port|TCP streaming connection|^prober detected|^simple token|^failed to get version|^request stats|read ?index response/i;

/** Returns the id of the member that wrote the line, if the line contains it. */
export function memberIdIn(line: string): string | undefined {
  const fields = fieldsOf(line);
  const id = fields?.['local-member-id'];
  return typeof id === 'string' && id.length > minIdLength ? id : undefined;
}

/** Replaces member IDs with names, which are easier to recognize. */
export function withNames(line: string, names: ReadonlyMap<string, string>): string {
  let named = line;
  for (const [id, name] of names) named = named.replaceAll(id, name);
  return named;
}

/** Whether `brief` shows the line: a cluster change, a problem, or output that is not a log line. */
export function isNotable(line: string): boolean {
  const fields = fieldsOf(line);
  if (fields === undefined) return true;
  const message = scalarText(fields.msg);
  return fields.level === 'info' ? clusterEvents.test(message) : !knownWarnings.test(message);
}

function piecesOf(line: string): readonly Piece[] {
  const fields = fieldsOf(line);
  if (fields === undefined) return [{ text: line, color: undefined }];
  const level = scalarText(fields.level);
  const time = scalarText(fields.ts).slice(11, 23);
  const logger = fields.logger === undefined ? '' : `${scalarText(fields.logger)}: `;
  const color = levelColors[level];
  const rest = Object.entries(fields).filter(([name]) => !omitted.has(name));
  return [
    { text: `${time} `, color: 'dim' },
    { text: `${level.padEnd(levelWidth)} ${logger}${scalarText(fields.msg)}`, color },
    { text: rest.map(([name, value]) => `  ${name}=${formatValue(value)}`).join(''), color: 'dim' },
  ];
}

function fieldsOf(line: string): Readonly<Record<string, unknown>> | undefined {
  if (!line.startsWith('{')) return undefined;
  const value = parseJson(line);
  return typeof value === 'object' && value !== null && 'msg' in value && 'level' in value ? { ...value } : undefined;
}

function formatValue(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  return Array.isArray(value) ? value.map(formatValue).join(',') : JSON.stringify(value);
}

function render(pieces: readonly Piece[], { color, columns }: ViewOptions): string {
  let left = columns;
  let line = '';
  for (const piece of pieces) {
    const full = visibleText(piece.text.replaceAll('\t', ' '));
    const text = full.length > left ? `${full.slice(0, Math.max(0, left - 1))}…` : full;
    if (left <= 0 || text === '') break;
    left -= text.length;
    line += color && piece.color !== undefined ? styleText(piece.color, text, { validateStream: false }) : text;
  }
  return line;
}
