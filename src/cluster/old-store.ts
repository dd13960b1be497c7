/**
 * Up to 3.5, etcd keeps its members and its version in the v2 store, below `/0`, and changes some of it by v2 requests.
 * This reads both into the membership store. Clients' keys are below `/1`, and their users below `/2`.
 */
import { type Bytes, text, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import type { MemberId } from '../base/ids.js';
import { parseJson } from '../base/text/json.js';
import { buckets, clusterVersionKey } from '../mvcc/buckets.js';
import type { V2Request } from '../wire/messages/v2-request.js';
import { decodeMember, encodeMember, stringsOfJson } from './member.js';
import { type MembershipRecord, MembershipStore } from './store.js';

export interface OldNode {
  readonly Path: string;
  readonly CreatedIndex: number | string;
  readonly ModifiedIndex: number | string;
  /** RFC 3339. The year 1 means never. */
  readonly ExpireTime: string;
  readonly Value: string;
  /** Null for a file. */
  readonly Children: Readonly<Record<string, OldNode>> | null;
}

export interface OldStore {
  readonly members: MembershipStore;
  /** Whether it has v2 keys or users. */
  readonly hasClientData: boolean;
  /** The directories of those keys and users. */
  readonly clientNodes: readonly OldNode[];
  /** The v2 store's index. It counts membership changes too. */
  readonly index: number;
}

/** Reads the data of a `.snap` file. Returns undefined if it holds no store. */
export function readOldStore(data: Bytes): OldStore | undefined {
  const store = parseJson(text(data)) as { readonly Root?: OldNode; readonly CurrentIndex?: number } | null | undefined;
  const root = store?.Root;
  if (root === undefined) return undefined;
  checkNodes(root);
  const cluster = childrenOf(childrenOf(root)['0']);
  const members = new MembershipStore(Number.POSITIVE_INFINITY);
  for (const [hex, node] of Object.entries(childrenOf(cluster.members))) {
    check(/^[0-9a-f]{1,16}$/.test(hex), `a member of the v2 store is stored under its id: ${hex}`);
    const { raftAttributes, attributes } = childrenOf(node);
    const fields = {
      ...parseObject(raftAttributes?.Value),
      ...parseObject(attributes?.Value),
      id: String(BigInt(`0x${hex}`)),
    };
    members.load(buckets.members, hex, encodeMember(decodeMember(utf8(JSON.stringify(fields)))));
  }
  for (const hex of Object.keys(childrenOf(cluster.removed_members)))
    members.load(buckets.membersRemoved, hex, utf8(''));
  if (cluster.version?.Value) members.load(buckets.cluster, clusterVersionKey, utf8(cluster.version.Value));
  const { 1: keys, 2: users } = childrenOf(root);
  const hasClientData = Object.keys(childrenOf(keys)).length > 0 || hasFile(users);
  const clientNodes = [keys, users].filter((node) => node !== undefined);
  const index = store?.CurrentIndex ?? 0;
  check(typeof index !== 'object', 'the index of the v2 store is a number');
  return { members, hasClientData, clientNodes, index: Number(index) };
}

function checkNodes(root: OldNode): void {
  const stack = [root];
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    const isNode = typeof node === 'object' && node !== null && typeof (node.Value ?? '') === 'string';
    check(isNode && typeof (node.Children ?? {}) === 'object', 'the v2 store of a snapshot is a tree of nodes');
    for (const child of Object.values(childrenOf(node))) stack.push(child);
  }
}

const childrenOf = (node: OldNode | undefined): Readonly<Record<string, OldNode>> => node?.Children ?? {};

const hasFile = (node: OldNode | undefined): boolean =>
  Object.values(childrenOf(node)).some((child) => !child.Children || hasFile(child));

function parseObject(json = ''): Readonly<Record<string, unknown>> {
  const value = parseJson(json);
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

/** Whether an old etcd's request changes clients' keys or users. etcd creates the users' directories itself. */
export const changesClientData = ({ method, path, isDirectory }: V2Request): boolean =>
  method !== 'QGET' && (/^\/1(\/|$)/.test(path) || (path.startsWith('/2/') && !isDirectory));

/** Applies an old etcd's request if it publishes a member or sets the cluster's version. */
export function applyOldRequest(
  { method, path, value }: V2Request,
  members: MembershipStore,
): readonly MembershipRecord[] {
  if (method !== 'PUT') return [];
  if (path === '/0/version') return members.setVersion(text(value));
  const hex = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/.exec(path)?.[1];
  const id = hex === undefined ? undefined : (BigInt(`0x${hex}`) as MemberId);
  if (id === undefined || members.member(id) === undefined) return [];
  const { name, clientURLs } = parseObject(text(value));
  return members.setAttributes(id, typeof name === 'string' ? name : '', stringsOfJson(clientURLs));
}
