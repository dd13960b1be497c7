/**
 * `/quorate/keys`: one folder of the keys as JSON, or the keys in it that match a search. In the query, keys are
 * percent-encoded, since they may hold any bytes. In the response they are base64, as in `/v3/`.
 *
 *     ?under=/registry/&from=/registry/pods/&limit=100&revision=2000
 *     ?contains=limits        ?matches=^/registry/pods/.*-\d$
 */

import { base64Encode } from '@bufbuild/protobuf/wire';
import { noBytes, text } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import type { JsonOut } from '../../base/text/json.js';
import { KeySearch } from './key-search.js';
import { countWithin, listFolder, type TreeEntry, type TreePage } from './key-tree.js';
import { checkRevision, type KeyResult, type KeyViewDeps } from './key-view.js';
import { type CompileResult, compilePattern, literalPattern } from './pattern.js';
import type { Query } from './query.js';

const patternBytesMax = 1000;
const keyTooLong = 'a key is too long for this pattern: use a shorter pattern, or search another folder';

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
  const compiled = patternIn(query);
  const error = checkReadRevision() ?? (compiled?.ok === false ? `invalid pattern: ${compiled.error}` : undefined);
  if (error !== undefined) done({ error });
  else if (compiled?.ok)
    taskQueue.start(
      new KeySearch(deps, folder, compiled.pattern).slices((page) =>
        page === undefined ? done({ error: keyTooLong }) : sendPage(page, undefined),
      ),
    );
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

/** Compiles the query's search pattern. Returns undefined if there is none. */
function patternIn(query: Query): CompileResult | undefined {
  const [substring, expression] = [query.get('contains'), query.get('matches')];
  if (((substring ?? expression)?.length ?? 0) > patternBytesMax) return { ok: false, error: 'it is too long' };
  if (substring !== undefined) return { ok: true, pattern: literalPattern(substring) };
  return expression && compilePattern(text(expression));
}
