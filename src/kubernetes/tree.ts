/** An object as kubectl shows it in JSON. */
import { visibleJson } from '../base/text/visible-text.js';

export type Tree = string | number | bigint | boolean | null | readonly Tree[] | Fields;
export type Fields = { readonly [name: string]: Tree };

/** Limits the recursion on untrusted values. Real objects are far shallower. */
export const depthMax = 90;

export const isList = (tree: Tree | undefined): tree is readonly Tree[] => Array.isArray(tree);
export const isFields = (tree: Tree | undefined): tree is Fields =>
  typeof tree === 'object' && tree !== null && !isList(tree);

/** Thrown when a value cannot be decoded. */
export class MalformedError extends Error {}

export function isDepthOk(tree: Tree, depth = 0): boolean {
  if (typeof tree !== 'object' || tree === null) return true;
  return depth < depthMax && Object.values(tree).every((each) => isDepthOk(each, depth + 1));
}

/** Formats a tree as indented JSON, with control characters escaped. 64-bit integers stay exact. */
export function jsonOf(tree: Tree, indent = ''): string {
  if (typeof tree === 'bigint') return String(tree);
  if (typeof tree !== 'object' || tree === null) return visibleJson(JSON.stringify(tree));
  const inner = `${indent}  `;
  const [open, close] = isList(tree) ? '[]' : '{}';
  const lines = Object.entries(tree).map(
    ([name, each]) => `${inner}${isList(tree) ? '' : `${jsonOf(name)}: `}${jsonOf(each, inner)}`,
  );
  return lines.length === 0 ? `${open}${close}` : `${open}\n${lines.join(',\n')}\n${indent}${close}`;
}

/** Maps the path of each leaf, such as `spec.containers.0.image`, to its value as JSON. */
export function leavesOf(tree: Tree, path = '', leaves = new Map<string, string>()): ReadonlyMap<string, string> {
  const children = typeof tree === 'object' && tree !== null ? Object.entries(tree) : [];
  if (children.length === 0) leaves.set(path, jsonOf(tree));
  for (const [name, each] of children) leavesOf(each, path === '' ? name : `${path}.${name}`, leaves);
  return leaves;
}

export const mapFields = (fields: Fields, change: (value: Tree, name: string) => Tree): Fields =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value, name)]));

export function base64Of(bytes: Uint8Array): string {
  let binary = '';
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

export const integerOf = (value: bigint): number | bigint =>
  Number.isSafeInteger(Number(value)) ? Number(value) : value;
