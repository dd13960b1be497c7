/** A naive reference implementation of v2 writes. Each write copies all nodes, so earlier states stay intact. */
import { type V2ErrorName, v2Errors } from '../../v2/errors.js';
import { timeText } from '../../v2/time-text.js';

export interface ModelNode {
  readonly isDirectory: boolean;
  readonly value: string;
  readonly created: number;
  readonly modified: number;
  /** Unix milliseconds, or 0. */
  readonly expiresMs: number;
}

/** All nodes except the root, keyed by path. */
export type ModelNodes = ReadonlyMap<string, ModelNode>;

/** A write operation, independent of its HTTP or protobuf encoding. */
export interface ModelWrite {
  readonly operation: 'set' | 'create' | 'createInOrder' | 'update' | 'swap' | 'delete' | 'deleteIf';
  readonly path: string;
  readonly value: string;
  readonly isDirectory: boolean;
  readonly recursive: boolean;
  readonly prevValue: string;
  readonly isRefresh: boolean;
}

export interface ModelEvent {
  /** `<action> <node> over <previous node>`, the same text that `eventOf` builds from a response. */
  readonly text: string;
  /** Watchers are not notified of a refreshed TTL. */
  readonly isRefresh: boolean;
}

export interface Change {
  readonly nodes: ModelNodes;
  readonly event: ModelEvent;
}

const codes = {
  missing: v2Errors.keyNotFound.code,
  compareFailed: v2Errors.compareFailed.code,
  notAFile: v2Errors.notAFile.code,
  notADirectory: v2Errors.notADirectory.code,
  exists: v2Errors.keyExists.code,
  notEmpty: v2Errors.directoryNotEmpty.code,
} as const;
export type ErrorCode = (typeof v2Errors)[V2ErrorName]['code'];

/** Applies a write, which gets `index` if it succeeds. Returns the code of the error if it fails. */
export function applyWrite(nodes: ModelNodes, index: number, write: ModelWrite, expiresMs: number): Change | ErrorCode {
  const { operation } = write;
  const path = operation === 'createInOrder' ? `${write.path}/${String(index).padStart(20, '0')}` : write.path;
  const before = nodes.get(path);
  const firstNonDirectory = ancestorsOf(path).find((ancestor) => nodes.get(ancestor)?.isDirectory !== true);
  const isBelowFile = firstNonDirectory !== undefined && nodes.has(firstNonDirectory);
  const mustExist = operation !== 'create' && operation !== 'createInOrder' && (operation !== 'set' || write.isRefresh);
  if (isBelowFile) return codes.notADirectory;
  if (mustExist && before === undefined) return codes.missing;
  if (operation === 'delete' || operation === 'deleteIf') return applyDelete(nodes, index, { ...write, path });
  if (operation === 'update' || operation === 'swap') return applyUpdate(nodes, index, write, expiresMs);
  if (before !== undefined && operation !== 'set') return codes.exists;
  if (before?.isDirectory === true) return codes.notAFile;
  const value = write.isRefresh ? (before?.value ?? '') : write.value;
  const { isDirectory, isRefresh } = write;
  const node = { isDirectory, value: isDirectory ? '' : value, created: index, modified: index, expiresMs };
  const after = new Map(nodes);
  const directory = { isDirectory: true, value: '', created: index, modified: index, expiresMs: 0 };
  for (const ancestor of ancestorsOf(path)) if (!after.has(ancestor)) after.set(ancestor, directory);
  after.set(path, node);
  const action = operation === 'set' ? 'set' : 'create';
  return { nodes: after, event: { text: eventText(action, path, node, before), isRefresh } };
}

function applyUpdate(nodes: ModelNodes, index: number, write: ModelWrite, expiresMs: number): Change | ErrorCode {
  const { path, operation, value, prevValue, isRefresh } = write;
  const before = nodes.get(path) as ModelNode;
  if (before.isDirectory && (operation === 'swap' || value !== '')) return codes.notAFile;
  if (operation === 'swap' && prevValue !== before.value) return codes.compareFailed;
  const node = { ...before, modified: index, expiresMs, value: isRefresh || before.isDirectory ? before.value : value };
  // A directory keeps its old index, although the event shows the new one.
  const stored = before.isDirectory ? { ...node, modified: before.modified } : node;
  const action = operation === 'swap' ? 'compareAndSwap' : 'update';
  return { nodes: new Map(nodes).set(path, stored), event: { text: eventText(action, path, node, before), isRefresh } };
}

function applyDelete(nodes: ModelNodes, index: number, write: ModelWrite): Change | ErrorCode {
  const { path, operation, isDirectory, recursive, prevValue } = write;
  const before = nodes.get(path) as ModelNode;
  if (operation === 'deleteIf') {
    if (before.isDirectory) return codes.notAFile;
    return prevValue === before.value ? removeNode(nodes, index, 'compareAndDelete', path) : codes.compareFailed;
  }
  if (before.isDirectory && !recursive) {
    if (!isDirectory) return codes.notAFile;
    if ([...nodes.keys()].some((other) => other.startsWith(`${path}/`))) return codes.notEmpty;
  }
  return removeNode(nodes, index, 'delete', path);
}

/** Removes a node with everything in it. */
export function removeNode(nodes: ModelNodes, index: number, action: string, path: string): Change {
  const before = nodes.get(path) as ModelNode;
  const rest = [...nodes].filter(([other]) => other !== path && !other.startsWith(`${path}/`));
  const node = { ...before, value: '', modified: index, expiresMs: 0 };
  return { nodes: new Map(rest), event: { text: eventText(action, path, node, before), isRefresh: false } };
}

/** Returns `/a` and `/a/b` for `/a/b/c`. */
function ancestorsOf(path: string): readonly string[] {
  const names = path.split('/').slice(1, -1);
  return names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`);
}

export function nodeText(path: string, { expiresMs, ...rest }: ModelNode): string {
  return lineOf(path, { ...rest, until: expiresMs === 0 ? undefined : timeText(expiresMs) });
}

export interface NodeFields extends Omit<ModelNode, 'expiresMs'> {
  /** The expiration time, in the v2 API's format. */
  readonly until: string | undefined;
}

export function lineOf(path: string, { isDirectory, value, created, modified, until }: NodeFields): string {
  const content = isDirectory ? 'directory' : `"${value}"`;
  return `${path} ${content} ${created}/${modified}${until === undefined ? '' : ` until ${until}`}`;
}

function eventText(action: string, path: string, node: ModelNode, before: ModelNode | undefined): string {
  return `${action} ${nodeText(path, node)}${before === undefined ? '' : ` over ${nodeText(path, before)}`}`;
}
