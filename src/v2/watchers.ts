/**
 * The clients that wait for changes, by the path that they watch. A change costs one lookup per ancestor directory,
 * however many clients wait.
 */
import type { V2Event } from './event.js';
import type { Node } from './node.js';

export interface Watcher {
  readonly path: string;
  readonly recursive: boolean;
  /** If false, the watcher is removed after its first event. */
  readonly stream: boolean;
  /** The first index that it watches. */
  readonly since: number;
  /** Identifies its client's connection. */
  readonly connection?: object | undefined;
  notify(event: V2Event): void;
  /** Called when the watcher is removed because the store was replaced. */
  onClear(): void;
  /** Called at shutdown. */
  onShutdown(): void;
}

export class Watchers {
  readonly #byPath = new Map<string, Set<Watcher>>();
  size = 0;

  add(watcher: Watcher): void {
    const others = this.#byPath.get(watcher.path);
    if (others === undefined) this.#byPath.set(watcher.path, new Set([watcher]));
    else others.add(watcher);
    this.size++;
  }

  /** Does nothing if the watcher was removed before. */
  remove(watcher: Watcher): void {
    const all = this.#byPath.get(watcher.path);
    if (all?.delete(watcher) !== true) return;
    this.size--;
    if (all.size === 0) this.#byPath.delete(watcher.path);
  }

  /** Notifies the watchers of the event's path and of the directories above it. */
  changed(event: V2Event): void {
    if (this.size === 0) return;
    const { path } = event;
    for (let end = 0; end >= 0; end = path.indexOf('/', end + 1)) this.#notify(path.slice(0, end), event, false);
    if (path !== '') this.#notify(path, event, false);
  }

  /**
   * Notifies the watchers of a removed node and of the nodes inside it. As in etcd, `changed` follows, so a stream that
   * watches the removed node gets the event twice.
   */
  removed(event: V2Event, node: Node): void {
    if (this.size === 0) return;
    const inside = `${node.path}/`;
    if (node.children !== undefined)
      for (const path of this.#byPath.keys())
        if (path.startsWith(inside) && contains(node, path.slice(inside.length))) this.#notify(path, event, true);
    this.#notify(node.path, event, true);
  }

  list(): Watcher[] {
    return [...this.#byPath.values()].flatMap((watchers) => [...watchers]);
  }

  clear(): void {
    const all = this.list();
    this.#byPath.clear();
    this.size = 0;
    for (const watcher of all) watcher.onClear();
  }

  stop(): void {
    for (const watcher of this.list()) watcher.onShutdown();
  }

  #notify(path: string, event: V2Event, isRemoved: boolean): void {
    const watchers = this.#byPath.get(path);
    if (watchers === undefined) return;
    const isSame = path === event.path;
    // Watchers are not notified of changes to hidden nodes below their path.
    if (!isSame && event.path.includes('/_', path.length) && path.length <= event.path.length) return;
    for (const watcher of watchers) {
      if ((!watcher.recursive && !isSame && !isRemoved) || event.index < watcher.since) continue;
      if (!watcher.stream) this.remove(watcher);
      watcher.notify(event);
    }
  }
}

function contains(directory: Node, path: string): boolean {
  let node: Node | undefined = directory;
  for (const name of path.split('/')) node = node?.children?.get(name);
  return node !== undefined;
}
