/** Decodes a value that kube-apiserver has stored, for the dashboard and `quoratectl`. */
import { tryDecodeUtf8 } from '../base/text/go-text.js';
import { parseJson } from '../base/text/json.js';
import { decodeCbor } from './cbor.js';
import { type Encoding, encodingOf, isSecretKey, prefixes } from './encoding.js';
import { decodeProtobuf } from './protobuf.js';
import { type Fields, isDepthOk, isFields, isList, leavesOf, MalformedError, mapFields, type Tree } from './tree.js';

export interface StoredObject {
  readonly state: 'object';
  readonly encoding: Encoding;
  readonly apiVersion: string;
  readonly kind: string;
  /** `namespace/name`, or the name alone. */
  readonly name: string;
  readonly isSecret: boolean;
  /** All fields, including a Secret's data. Use `shownFields` to display them. */
  readonly fields: Fields;
}

export type StoredValue =
  | StoredObject
  /** Only kube-apiserver has the encryption key. `keyName` is the key's name in its configuration. */
  | { readonly state: 'encrypted'; readonly isSecret: false; readonly provider: string; readonly keyName: string }
  | { readonly state: 'malformed'; readonly isSecret: boolean; readonly reason: string };

/** Returns undefined if the value was not written by Kubernetes. */
export function readStored(key: string, value: Uint8Array): StoredValue | undefined {
  const encoding = encodingOf(value);
  if (encoding === 'encrypted') return parseEncrypted(value);
  let reason = 'it is no object';
  try {
    const fields = encoding && treeOf(encoding, value);
    const found = encoding && isFields(fields) && isDepthOk(fields) && objectOf(key, encoding, fields);
    if (found) return found;
  } catch (cause) {
    if (!(cause instanceof MalformedError)) throw cause;
    reason = cause.message;
  }
  // The envelope names the kind first, so the kind is readable even if the rest is damaged.
  const isSecret = isSecretKey(key) || (encoding === 'protobuf' && headOf(value).includes('\x06Secret'));
  return value.length > 0 && (isSecret || encoding === 'protobuf')
    ? { state: 'malformed', isSecret, reason }
    : undefined;
}

const headOf = (value: Uint8Array): string => String.fromCharCode(...value.subarray(0, 128));

/** Parses the prefix of an encrypted value, such as `k8s:enc:aescbc:v1:key1:`. */
function parseEncrypted(value: Uint8Array): StoredValue {
  const [, provider = '?', keyName = '?'] = /^k8s:enc:(\w+):v\d+:([ -9;-~]*):/.exec(headOf(value)) ?? [];
  return { state: 'encrypted', isSecret: false, provider, keyName };
}

function treeOf(encoding: Encoding, value: Uint8Array): Tree | undefined {
  if (encoding === 'protobuf') return decodeProtobuf(value.subarray(prefixes.protobuf.length));
  if (encoding === 'cbor') return decodeCbor(value);
  return parseJson(tryDecodeUtf8(value)?.trimStart() ?? '') as Tree | undefined;
}

function objectOf(key: string, encoding: Encoding, all: Fields): StoredObject | undefined {
  const { apiVersion, kind, metadata } = all;
  if (typeof apiVersion !== 'string' || typeof kind !== 'string' || kind === '') return undefined;
  const parts = isFields(metadata) ? [metadata.namespace, metadata.name] : [];
  const name = parts.filter((part) => typeof part === 'string' && part !== '').join('/');
  const isSecret = isSecretKey(key) || (kind === 'Secret' && apiVersion === 'v1');
  // Put these fields first, because CBOR stores fields in any order.
  const fields = { apiVersion, kind, ...(metadata !== undefined && { metadata }), ...all };
  return { state: 'object', encoding, apiVersion, kind, name, isSecret, fields };
}

export interface ShowOptions {
  readonly secrets: boolean;
  /** Shows `managedFields` and the last applied configuration, which are long and change with every update. */
  readonly managedFields: boolean;
}

export const hiddenText = '(hidden)';

/** Returns the fields to display. A hidden Secret keeps its field names, so paths are the same when it is shown. */
export function shownFields({ fields, isSecret }: StoredObject, options: ShowOptions): Fields {
  const hides = isSecret && !options.secrets;
  return mapFields(fields, (value, name) => {
    if (name !== 'metadata' || !isFields(value)) return hides && !publicFields.has(name) ? redact(value) : value;
    // `kubectl apply` and other tools keep a full copy of the object in an annotation, each under its own name.
    const isHidden = (part: string) => hides && (part === 'annotations' || part.startsWith('#'));
    return mapFields(options.managedFields ? value : withoutManaged(value), (each, part) =>
      isHidden(part) ? redact(each) : each,
    );
  });
}

function withoutManaged({ managedFields: _, ...metadata }: Fields): Fields {
  const { annotations, ...rest } = metadata;
  if (!isFields(annotations) || !(lastApplied in annotations)) return metadata;
  const others = Object.entries(annotations).filter(([name]) => name !== lastApplied);
  return others.length === 0 ? rest : { ...metadata, annotations: Object.fromEntries(others) };
}

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const publicFields: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'type', 'immutable']);

function redact(tree: Tree): Tree {
  if (isList(tree)) return tree.map(redact);
  return isFields(tree) ? mapFields(tree, redact) : hiddenText;
}

/** A changed field. The old value (`was`) is undefined if it was added, and the new one (`is`) if it was removed. */
export interface FieldChange {
  readonly path: string;
  readonly was: string | undefined;
  readonly is: string | undefined;
}

/** Lists the fields that differ between two versions. A changed secret value is listed, but stays hidden. */
export function changedFields(old: StoredObject, next: StoredObject, options: ShowOptions): readonly FieldChange[] {
  const leaves = (object: StoredObject, secrets: boolean) => leavesOf(shownFields(object, { ...options, secrets }));
  const [before, after] = [leaves(old, true), leaves(next, true)];
  const [was, is] = [leaves(old, options.secrets), leaves(next, options.secrets)];
  return [...new Set([...after.keys(), ...before.keys()])]
    .filter((path) => before.get(path) !== after.get(path))
    .map((path) => ({ path, was: was.get(path), is: is.get(path) }));
}
