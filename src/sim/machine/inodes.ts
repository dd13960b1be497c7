/**
 * The files and directories of a simulated disk.
 *
 * Each is stored twice: as processes see it (`now`), and as it will certainly be after a power failure (`durable`). A
 * list holds the changes between the two. For each file, a crash keeps or loses every sector of every write
 * independently. For each directory, it keeps either a prefix or any subset of the changes.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import { sectorBytes } from '../../formats/wal/format.js';

/**
 * What a crash does to data that was not durable: it loses all, keeps all, or keeps a random part, down to single
 * sectors.
 */
export type CrashMode = 'drop' | 'keep' | 'tear';

/** An unsynced write. While in progress, it shares its buffer with the caller and is invisible to reads. */
type FileWrite = { readonly kind: 'write'; readonly offset: number; bytes: Bytes; isInProgress: boolean };
type FileChange = FileWrite | { readonly kind: 'truncate'; readonly sizeBytes: number };

type DirectoryChange =
  | { readonly kind: 'set'; readonly name: string; readonly node: Node }
  | { readonly kind: 'remove'; readonly name: string }
  | { readonly kind: 'rename'; readonly from: string; readonly to: string; readonly node: Node };

export type Node = SimInode | SimDirectory;

/** Bytes that can grow. Bytes that were never written are zero. */
class Content {
  bytes: Bytes = new Uint8Array(0);
  length = 0;

  read(into: Bytes, offset: number): number {
    const found = this.bytes.subarray(offset, Math.min(this.length, offset + into.length));
    into.set(found);
    return found.length;
  }

  write(bytes: Bytes, offset: number): void {
    this.resize(Math.max(this.length, offset + bytes.length));
    this.bytes.set(bytes, offset);
  }

  resize(length: number): void {
    if (length > this.bytes.length) {
      const grown = new Uint8Array(Math.max(length, this.bytes.length * 2));
      grown.set(this.bytes.subarray(0, this.length));
      this.bytes = grown;
    } else if (length < this.length) {
      this.bytes.fill(0, length, this.length);
    }
    this.length = length;
  }

  apply(change: FileChange): void {
    if (change.kind === 'truncate') this.resize(change.sizeBytes);
    else this.write(change.bytes, change.offset);
  }

  copy(): Content {
    const copy = new Content();
    copy.bytes = this.bytes.slice(0, this.length);
    copy.length = this.length;
    return copy;
  }
}

export class SimInode {
  now = new Content();
  durable = new Content();
  /** A file takes space up to the end of its last write. */
  allocatedBytes = 0;
  #changes: FileChange[] = [];

  /** The changes that a sync would cover if it began now. */
  get completed(): readonly FileChange[] {
    return this.#changes.filter((change) => change.kind === 'truncate' || !change.isInProgress);
  }

  beginWrite(bytes: Bytes, offset: number): FileWrite {
    const write: FileWrite = { kind: 'write', offset, bytes, isInProgress: true };
    this.#changes.push(write);
    return write;
  }

  cancelWrite(write: FileWrite): void {
    this.forget([write]);
  }

  finishWrite(write: FileWrite, isWriteThrough: boolean): void {
    const end = write.offset + write.bytes.length;
    this.allocatedBytes = Math.max(this.allocatedBytes, end);
    this.now.apply(write);
    if (!isWriteThrough) return void Object.assign(write, { bytes: new Uint8Array(write.bytes), isInProgress: false });
    this.forget([write]);
    // A write-through that allocates blocks also syncs the file's size, and with it all earlier truncations.
    const truncations = this.#changes.filter((change) => change.kind === 'truncate');
    if (end > this.durable.length || truncations.some(({ sizeBytes }) => sizeBytes < end)) this.sync(truncations);
    this.durable.apply(write);
  }

  truncate(sizeBytes: number): void {
    this.now.resize(sizeBytes);
    this.allocatedBytes = Math.min(this.allocatedBytes, sizeBytes);
    this.#changes.push({ kind: 'truncate', sizeBytes });
  }

  sync(covered = this.completed): void {
    for (const change of this.#changes) if (covered.includes(change)) this.durable.apply(change);
    this.forget(covered);
  }

  forget(changes: readonly FileChange[]): void {
    this.#changes = this.#changes.filter((change) => !changes.includes(change));
  }

  /** Completes a random part of the writes in progress. */
  kill(random: Random): void {
    for (const change of this.#changes) {
      if (change.kind !== 'write' || !change.isInProgress) continue;
      if (random.oneIn(2)) this.finishWrite(change, false);
      else this.cancelWrite(change);
    }
  }

  /** Makes a random part of the pending changes durable. */
  crash(random: Random, mode: CrashMode): void {
    this.#resolvePending(random, mode);
    this.now = this.durable.copy();
  }

  #resolvePending(random: Random, mode: CrashMode): void {
    // Some crashes keep all or nothing, because mixed outcomes alone would hardly ever keep a long write complete.
    const outcome = mode === 'drop' ? 0 : mode === 'keep' ? 1 : random.below(4);
    for (const change of this.#changes) {
      if (outcome === 0 || (outcome > 1 && random.oneIn(3))) continue;
      if (change.kind === 'truncate' || outcome === 1) this.durable.apply(change);
      else this.#tear(random, change);
    }
    this.#changes = [];
    this.allocatedBytes = Math.min(this.allocatedBytes, this.durable.length);
  }

  /** Keeps or loses each sector of a write independently. */
  #tear(random: Random, { bytes, offset }: FileWrite): void {
    for (let at = 0; at < bytes.length;) {
      const stop = Math.min(bytes.length, at + sectorBytes - ((offset + at) % sectorBytes));
      if (random.oneIn(2)) this.durable.write(bytes.subarray(at, stop), offset + at);
      at = stop;
    }
  }

  /** Returns what a crash would leave of the file now. */
  afterCrash(random: Random, mode: CrashMode): SimInode {
    const copy = Object.assign(new SimInode(), { durable: this.durable.copy(), allocatedBytes: this.allocatedBytes });
    copy.#changes = this.#changes;
    copy.#resolvePending(random, mode);
    // The copy never crashes, so it needs no separate durable content.
    copy.now = copy.durable;
    copy.durable = new Content();
    return copy;
  }

  copy(): SimInode {
    const { now, allocatedBytes } = this;
    return Object.assign(new SimInode(), { now: now.copy(), durable: now.copy(), allocatedBytes });
  }
}

export class SimDirectory {
  now = new Map<string, Node>();
  durable = new Map<string, Node>();
  changes: DirectoryChange[] = [];

  change(change: DirectoryChange): void {
    this.changes.push(change);
    apply(this.now, change);
  }

  sync(covered: readonly DirectoryChange[] = this.changes): void {
    for (const change of this.changes) if (covered.includes(change)) apply(this.durable, change);
    this.changes = this.changes.filter((change) => !covered.includes(change));
  }

  crash(random: Random, mode: CrashMode): void {
    const { changes } = this;
    const randomSubset = () =>
      random.oneIn(2) ? changes.slice(0, random.below(changes.length + 1)) : changes.filter(() => random.oneIn(2));
    this.sync(mode === 'drop' ? [] : mode === 'keep' ? changes : randomSubset());
    this.now = new Map(this.durable);
    this.changes = [];
  }

  /** Returns what a crash would leave of the directory now. `copies` preserves hard links. */
  afterCrash(random: Random, mode: CrashMode, copies = new Map<Node, Node>()): SimDirectory {
    const copy = Object.assign(new SimDirectory(), { durable: new Map(this.durable), changes: this.changes });
    copy.crash(random, mode);
    for (const [name, node] of copy.durable) {
      const survivor = copies.get(node) ?? node.afterCrash(random, mode, copies);
      copies.set(node, survivor);
      copy.now.set(name, survivor);
    }
    copy.durable = new Map(copy.now);
    return copy;
  }

  /** Copies everything as it is now. The copy is durable. */
  copy(): SimDirectory {
    const copy = new SimDirectory();
    for (const [name, node] of this.now) copy.now.set(name, node.copy());
    copy.durable = new Map(copy.now);
    return copy;
  }
}

function apply(names: Map<string, Node>, change: DirectoryChange): void {
  if (change.kind === 'remove') names.delete(change.name);
  else if (change.kind === 'set') names.set(change.name, change.node);
  else {
    names.delete(change.from);
    names.set(change.to, change.node);
  }
}

/** Finds and changes nodes by their paths. Throws `DiskFailure` if a path does not exist. */
export class FileTree {
  root = new SimDirectory();

  find(path: string): Node | undefined {
    let at: Node | undefined = this.root;
    for (const name of path.split('/')) if (name !== '') at = at instanceof SimDirectory ? at.now.get(name) : undefined;
    return at;
  }

  directory(path: string): SimDirectory {
    const node = this.find(path);
    if (!(node instanceof SimDirectory)) throw failure('ENOENT', path);
    return node;
  }

  names(path: string): string[] {
    return [...this.directory(path).now.keys()].sort();
  }

  file(path: string, creates: boolean): SimInode {
    if (creates && this.find(path) === undefined) this.add(path, new SimInode());
    const node = this.find(path);
    if (!(node instanceof SimInode)) throw failure(node === undefined ? 'ENOENT' : 'EISDIR', path);
    return node;
  }

  add(path: string, node: Node): void {
    const [parent, name] = this.#parentOf(path);
    if (parent.now.has(name)) throw failure('EEXIST', path);
    parent.change({ kind: 'set', name, node });
  }

  remove(path: string): void {
    if (this.find(path) === undefined) return;
    const [parent, name] = this.#parentOf(path);
    parent.change({ kind: 'remove', name });
  }

  rename(from: string, to: string): void {
    const [parent, name] = this.#parentOf(from);
    const [target, newName] = this.#parentOf(to);
    const node = parent.now.get(name);
    if (node === undefined) throw failure('ENOENT', from);
    if (parent === target) return parent.change({ kind: 'rename', from: name, to: newName, node });
    // A crash may keep either half of a move between directories.
    target.change({ kind: 'set', name: newName, node });
    // But never lose a moved directory: without hard links, no program could guard against that.
    if (!(node instanceof SimInode)) target.durable.set(newName, node);
    parent.change({ kind: 'remove', name });
  }

  #parentOf(path: string): [SimDirectory, string] {
    const cut = path.lastIndexOf('/');
    return [this.directory(path.slice(0, cut)), path.slice(cut + 1)];
  }

  /** Returns all reachable nodes. `includeUnlinked` adds those that a crash could make reachable again. */
  nodes(includeUnlinked: boolean): Set<Node> {
    const nodes = new Set<Node>([this.root]);
    // The set grows while it is iterated.
    for (const node of nodes) {
      if (!(node instanceof SimDirectory)) continue;
      for (const child of node.now.values()) nodes.add(child);
      if (!includeUnlinked) continue;
      for (const child of node.durable.values()) nodes.add(child);
      for (const change of node.changes) if (change.kind !== 'remove') nodes.add(change.node);
    }
    return nodes;
  }
}

function failure(code: 'ENOENT' | 'EISDIR' | 'EEXIST', path: string): DiskFailure {
  const texts = { ENOENT: 'no such file or directory', EISDIR: 'is a directory', EEXIST: 'file already exists' };
  return Object.assign(new DiskFailure(code, path, `${code}: ${texts[code]}, '${path}'`), { syscall: 'open' });
}
