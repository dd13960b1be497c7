/**
 * `/quorate/keys`: one folder of the keys as JSON, or the keys in it that match a search. In the query, keys are
 * percent-encoded, since they may hold any bytes. In the response they are base64, as in `/v3/`.
 *
 *     ?under=/registry/&from=/registry/pods/&limit=100&revision=2000
 *     ?contains=limits        ?matches=^/registry/pods/.*-\d$
 */

import { base64Encode } from '@bufbuild/protobuf/wire';
import { type Bytes, noBytes, text } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import type { Slices } from '../../base/tasks/task-queue.js';
import type { JsonOut } from '../../base/text/json.js';
import { KeySearch } from './key-search.js';
import { countWithin, listFolder, type TreeEntry, type TreePage } from './key-tree.js';
import { checkRevision, type KeyResult, type KeyViewDeps } from './key-view.js';
import { type CompileResult, compilePattern, literalPattern } from './pattern.js';
import type { Query } from './query.js';

const patternBytesMax = 1000;
const keyTooLong = 'a key is too long for this pattern: use smaller repetition counts, or search for plain text';

export function folderView(deps: KeyViewDeps, query: Query, done: (result: KeyResult) => void): void {
  const { store, readable, taskQueue } = deps;
  const { limit } = query;
  const revision = query.revision === 0 ? store.revision : query.revision;
  const prefix = query.get('under') ?? noBytes;
  const folder = { prefix, from: query.get('from') ?? noBytes, limit, revision };
  const checkReadRevision = () => checkRevision(store, revision);
  const sendPage = ({ entries, next }: TreePage, keys: number | undefined) => {
    const error = checkReadRevision();
    if (error !== undefined) return query.revision === 0 ? folderView(deps, query, done) : done({ error });
    done({ json: { revision, keys, entries: entries.map(entryJson), next: next && base64Encode(next) } });
  };
  function* search(source: Bytes): Slices {
    // Compile in a slice of its own. Otherwise the patterns of all requests in one turn would add up.
    yield;
    const compiled = compileSearch(query, source);
    if (!compiled.ok) return done({ error: `invalid pattern: ${compiled.error}` });
    yield* new KeySearch(deps, folder, compiled.pattern).slices((page) =>
      page === undefined ? done({ error: keyTooLong }) : sendPage(page, undefined),
    );
  }
  const pattern = query.get('contains') ?? query.get('matches');
  const error = checkReadRevision();
  if (error !== undefined) done({ error });
  else if (pattern !== undefined) taskQueue.start(search(pattern), deps.usage);
  else {
    const range = { start: prefix, end: endOfPrefix(prefix) };
    // Avoid the index's latest counts (revision 0) while they include a partly applied transaction.
    const at = query.revision || store.indexRevisionOf(revision);
    sendPage(
      listFolder(store.index, readable, { ...folder, revision: at }),
      at === 0 ? countWithin(store.index, readable, range) : undefined,
    );
  }
}

function entryJson(entry: TreeEntry): JsonOut {
  const key = base64Encode(entry.key);
  const { storedBytes } = entry;
  if (entry.kind === 'folder') return { key, keys: entry.keys ?? null, storedBytes };
  const { revision, version, lease } = entry;
  return { key, revision, version, lease: lease === noLease ? undefined : String(lease), storedBytes };
}

function compileSearch(query: Query, source: Bytes): CompileResult {
  if (source.length > patternBytesMax) return { ok: false, error: 'it is too long' };
  return query.get('contains') === undefined
    ? compilePattern(text(source))
    : { ok: true, pattern: literalPattern(source) };
}
