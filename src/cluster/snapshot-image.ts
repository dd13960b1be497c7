/**
 * The membership data of a `.snap` file. It has the form of etcd's old v2 store, as if the members had just been
 * written into an empty one. etcd 3.7 writes this data but never reads it; earlier peers do read it.
 *
 *   /0/members/<id>/raftAttributes, /0/members/<id>/attributes, /0/removed_members/<id>, /0/version, and an empty /1
 */
import { type Bytes, utf8 } from '../base/bytes.js';
import { idToHex } from '../base/ids.js';
import { type JsonOut, jsonText } from '../base/text/json.js';
import type { MembershipStore } from './store.js';

const historyCapacity = 1000;
const storeFormat = 2;

type Node = {
  readonly path: string;
  readonly index: number;
  value: string;
  readonly children: Map<string, Node> | undefined;
};
type V2Write = { readonly action: 'create' | 'set'; readonly path: string; readonly value: string };

export function encodeSnapshotImage(store: MembershipStore): Bytes {
  const writes = writesOf(store);
  const root = directory('/', 0);
  root.children?.set('0', directory('/0', 0));
  root.children?.set('1', directory('/1', 0));
  for (const [i, write] of writes.entries()) applyWrite(root, write, i + 1);
  return utf8(
    jsonText({
      Root: nodeJson(root),
      WatcherHub: { EventHistory: historyJson(writes) },
      CurrentIndex: writes.length,
      Stats: statsJson(writes),
      CurrentVersion: storeFormat,
    }),
  );
}

/** The writes that would build this v2 store. Each one increments the index. */
function writesOf(store: MembershipStore): readonly V2Write[] {
  const writes: V2Write[] = [];
  for (const member of store.list()) {
    const path = `/0/members/${idToHex(member.id)}`;
    const raft = jsonText({ peerURLs: member.peerUrls, isLearner: member.isLearner || undefined });
    writes.push({ action: 'create', path: `${path}/raftAttributes`, value: raft });
    if (member.clientUrls.length === 0) continue;
    const attributes = jsonText({ name: member.name || undefined, clientURLs: member.clientUrls });
    writes.push({ action: 'set', path: `${path}/attributes`, value: attributes });
  }
  for (const id of store.removed)
    writes.push({ action: 'create', path: `/0/removed_members/${idToHex(id)}`, value: '' });
  if (store.version !== undefined) writes.push({ action: 'set', path: '/0/version', value: store.version });
  return writes;
}

function directory(path: string, index: number): Node {
  return { path, index, value: '', children: new Map() };
}

/** Applies a write. Missing parent directories get the index of the write. */
function applyWrite(root: Node, write: V2Write, index: number): void {
  const names = write.path.slice(1).split('/');
  const last = names.pop() as string;
  let node = root;
  let path = '';
  for (const name of names) {
    path += `/${name}`;
    const next = node.children?.get(name) ?? directory(path, index);
    node.children?.set(name, next);
    node = next;
  }
  node.children?.set(last, { path: write.path, index, value: write.value, children: undefined });
}

function nodeJson(node: Node): JsonOut {
  const byName = [...(node.children ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
  const children = byName.map(([name, child]) => [name, nodeJson(child)] as const);
  return {
    Path: node.path,
    CreatedIndex: node.index,
    ModifiedIndex: node.index,
    ExpireTime: '0001-01-01T00:00:00Z',
    Value: node.value,
    Children: node.children === undefined ? null : Object.fromEntries(children),
  };
}

function historyJson(writes: readonly V2Write[]): JsonOut {
  const recent = writes.slice(-historyCapacity);
  const first = writes.length - recent.length;
  const events: JsonOut[] = recent.map(({ action, path, value }, i) => ({
    action,
    node: { key: path, value, modifiedIndex: first + i + 1, createdIndex: first + i + 1 },
  }));
  while (events.length < historyCapacity) events.push(null);
  return {
    Queue: {
      Events: events,
      Size: recent.length,
      Front: 0,
      Back: recent.length % historyCapacity,
      Capacity: historyCapacity,
    },
    StartIndex: recent.length === 0 ? 0 : first + 1,
    LastIndex: writes.length,
  };
}

function statsJson(writes: readonly V2Write[]): JsonOut {
  const count = (action: V2Write['action']) => writes.filter((write) => write.action === action).length;
  return {
    getsSuccess: 0,
    getsFail: 1,
    setsSuccess: count('set'),
    setsFail: 0,
    deleteSuccess: 0,
    deleteFail: 0,
    updateSuccess: 0,
    updateFail: 0,
    createSuccess: count('create'),
    createFail: 0,
    compareAndSwapSuccess: 0,
    compareAndSwapFail: 0,
    compareAndDeleteSuccess: 0,
    compareAndDeleteFail: 0,
    expireCount: 0,
    watchers: 0,
  };
}
