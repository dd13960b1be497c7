/**
 * `proxy/cluster` in the data directory: the peer URLs of the cluster, as last seen. A restarted proxy uses them to
 * find the cluster, even if all members that its flags name have been replaced. The format is etcd's.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { jsonText, parseJson } from '../../base/text/json.js';
import { decodeTextFile } from '../../base/text/text-file.js';
import { AtomicFile } from '../../disk/os/atomic-file.js';

export class ClusterFile {
  readonly path: string;

  constructor(dataDir: string) {
    this.path = join(dataDir, 'proxy', 'cluster');
  }

  /** Returns undefined if there is no file yet. Throws if it cannot be read. */
  read(): readonly string[] | undefined {
    let content: Uint8Array;
    try {
      content = readFileSync(this.path);
    } catch (cause) {
      if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return undefined;
      throw new Error(errorText(cause), { cause });
    }
    const text = decodeTextFile(content);
    if (!text.ok) throw new Error(`${this.path}: ${text.why}`);
    const json = parseJson(text.value);
    const urls = typeof json === 'object' && json !== null && 'PeerURLs' in json ? json.PeerURLs : undefined;
    if (!Array.isArray(urls) || !urls.every((url) => typeof url === 'string'))
      throw new Error(
        `${this.path} does not list peer URLs in valid JSON; remove it to use the peer URLs in the flags`,
      );
    return urls;
  }

  /** Replaces the file atomically, so that a crash leaves the old one or the new one. */
  write(peerUrls: readonly string[]): void {
    mkdirSync(join(this.path, '..'), { recursive: true, mode: 0o700 });
    const file = new AtomicFile(this.path, '.bak');
    try {
      file.write(utf8(jsonText({ PeerURLs: peerUrls })));
      file.finish();
    } finally {
      file.discard();
    }
  }
}
