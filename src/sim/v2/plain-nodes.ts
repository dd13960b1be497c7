/**
 * What a request does to the nodes of the v2 store, computed in the simplest way. Every write copies all nodes, so each
 * index keeps the state that belongs to it.
 */
import { type V2ErrorName, v2Errors } from '../../v2/errors.js';
import { timeText } from '../../v2/time-text.js';

export interface PlainNode {
  readonly isDirectory: boolean;
  readonly value: string;
  readonly created: number;
  readonly modified: number;
  /** Unix milliseconds, or 0. */
  readonly expiresMs: number;
}

/** By path. The root is not there. */
export type PlainNodes = ReadonlyMap<string, PlainNode>;

/** A write, as its client means it. */
export interface PlainWrite {
  readonly operation: 'set' | 'create' | 'createInOrder' | 'update' | 'swap' | 'delete' | 'deleteIf';
  readonly path: string;
  readonly value: string;
  readonly isDirectory: boolean;
  readonly recursive: boolean;
  readonly prevValue: string;
  readonly isRefresh: boolean;
}

export interface PlainEvent {
  /** `action node over node before`: the same text as `eventText` makes of a response. */
  readonly text: string;
  /** Watchers are not notified of a refreshed TTL. */
  readonly isRefresh: boolean;
}

export interface Change {
  readonly nodes: PlainNodes;
  readonly event: PlainEvent;
}

const codes = {
  missing: v2Errors.keyNotFound.code,
  differs: v2Errors.compareFailed.code,
  noFile: v2Errors.notAFile.code,
  noDirectory: v2Errors.notADirectory.code,
  exists: v2Errors.keyExists.code,
  notEmpty: v2Errors.directoryNotEmpty.code,
} as const;
export type ErrorCode = (typeof v2Errors)[V2ErrorName]['code'];

/** Applies a write, which gets `index` if it succeeds. Returns the code of the error if it fails. */
export function applyWrite(nodes: PlainNodes, index: number, write: PlainWrite, expiresMs: number): Change | ErrorCode {
  const { operation } = write;
  const path = operation === 'createInOrder' ? `${write.path}/${String(index).padStart(20, '0')}` : write.path;
  const before = nodes.get(path);
  const obstacle = directoriesAbove(path).find((above) => nodes.get(above)?.isDirectory !== true);
  const isBelowFile = obstacle !== undefined && nodes.has(obstacle);
  const mustExist = operation !== 'create' && operation !== 'createInOrder' && (operation !== 'set' || write.isRefresh);
  if (isBelowFile) return codes.noDirectory;
  if (mustExist && before === undefined) return codes.missing;
  if (operation === 'delete' || operation === 'deleteIf') return applyDelete(nodes, index, { ...write, path });
  if (operation === 'update' || operation === 'swap') return applyUpdate(nodes, index, write, expiresMs);
  if (before !== undefined && operation !== 'set') return codes.exists;
  if (before?.isDirectory === true) return codes.noFile;
  const value = write.isRefresh ? (before?.value ?? '') : write.value;
  const { isDirectory, isRefresh } = write;
  const node = { isDirectory, value: isDirectory ? '' : value, created: index, modified: index, expiresMs };
  const after = new Map(nodes);
  const directory = { isDirectory: true, value: '', created: index, modified: index, expiresMs: 0 };
  for (const above of directoriesAbove(path)) if (!after.has(above)) after.set(above, directory);
  after.set(path, node);
  const action = operation === 'set' ? 'set' : 'create';
  return { nodes: after, event: { text: eventText(action, path, node, before), isRefresh } };
}

function applyUpdate(nodes: PlainNodes, index: number, write: PlainWrite, expiresMs: number): Change | ErrorCode {
  const { path, operation, value, prevValue, isRefresh } = write;
  const before = nodes.get(path) as PlainNode;
  if (before.isDirectory && (operation === 'swap' || value !== '')) return codes.noFile;
  if (operation === 'swap' && prevValue !== before.value) return codes.differs;
  const node = { ...before, modified: index, expiresMs, value: isRefresh || before.isDirectory ? before.value : value };
  // A directory keeps its old index, although the event shows the new one.
  const stored = before.isDirectory ? { ...node, modified: before.modified } : node;
  const action = operation === 'swap' ? 'compareAndSwap' : 'update';
  return { nodes: new Map(nodes).set(path, stored), event: { text: eventText(action, path, node, before), isRefresh } };
}

function applyDelete(nodes: PlainNodes, index: number, write: PlainWrite): Change | ErrorCode {
  const { path, operation, isDirectory, recursive, prevValue } = write;
  const before = nodes.get(path) as PlainNode;
  if (operation === 'deleteIf') {
    if (before.isDirectory) return codes.noFile;
    return prevValue === before.value ? removeNode(nodes, index, 'compareAndDelete', path) : codes.differs;
  }
  if (before.isDirectory && !recursive) {
    if (!isDirectory) return codes.noFile;
    if ([...nodes.keys()].some((other) => other.startsWith(`${path}/`))) return codes.notEmpty;
  }
  return removeNode(nodes, index, 'delete', path);
}

/** Removes a node with everything in it. */
export function removeNode(nodes: PlainNodes, index: number, action: string, path: string): Change {
  const before = nodes.get(path) as PlainNode;
  const rest = [...nodes].filter(([other]) => other !== path && !other.startsWith(`${path}/`));
  const node = { ...before, value: '', modified: index, expiresMs: 0 };
  return { nodes: new Map(rest), event: { text: eventText(action, path, node, before), isRefresh: false } };
}

/** `/a/b/c` is in `/a/b`, which is in `/a`. */
function directoriesAbove(path: string): readonly string[] {
  const names = path.split('/').slice(1, -1);
  return names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`);
}

export function nodeText(path: string, { expiresMs, ...rest }: PlainNode): string {
  return lineOf(path, { ...rest, until: expiresMs === 0 ? undefined : timeText(expiresMs) });
}

export interface NodeFields extends Omit<PlainNode, 'expiresMs'> {
  /** In the form of the v2 API. */
  readonly until: string | undefined;
}

export function lineOf(path: string, { isDirectory, value, created, modified, until }: NodeFields): string {
  const content = isDirectory ? 'directory' : `"${value}"`;
  return `${path} ${content} ${created}/${modified}${until === undefined ? '' : ` until ${until}`}`;
}

function eventText(action: string, path: string, node: PlainNode, before: PlainNode | undefined): string {
  return `${action} ${nodeText(path, node)}${before === undefined ? '' : ` over ${nodeText(path, before)}`}`;
}
