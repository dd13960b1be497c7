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
import type { JsonOut } from '../../base/json.js';
import { endOfPrefix } from '../../base/range-ends.js';
import { KeySearch } from './key-search.js';
import { countWithin, listFolder, type TreeEntry, type TreePage } from './key-tree.js';
import { type KeyAnswer, type KeyViewParts, revisionFault } from './key-view.js';
import { type CompileResult, literalPattern, patternOf } from './pattern/pattern.js';
import type { Query } from './query.js';

const patternLettersMax = 1000;

export function folderView(parts: KeyViewParts, asked: Query, answer: (found: KeyAnswer) => void): void {
  const { store, readable, taskQueue } = parts;
  const { limit } = asked;
  const revision = asked.revision === 0 ? store.revision : asked.revision;
  const prefix = asked.get('under') ?? noBytes;
  const folder = { prefix, from: asked.get('from') ?? noBytes, limit, revision };
  const fault = () => revisionFault(store, revision);
  const found = ({ entries, next }: TreePage, keys: number | undefined) => {
    const lost = fault();
    if (lost !== undefined) return asked.revision === 0 ? folderView(parts, asked, answer) : answer({ fault: lost });
    answer({ json: { revision, keys, entries: entries.map(entryJson), next: next && base64Encode(next) } });
  };
  const compiled = patternIn(asked);
  const refused = fault() ?? (compiled?.ok === false ? `invalid pattern: ${compiled.fault}` : undefined);
  if (refused !== undefined) answer({ fault: refused });
  else if (compiled?.ok)
    taskQueue.start(
      new KeySearch(parts, folder, compiled.pattern).slices((page) =>
        page === undefined ? answer({ fault: 'the pattern took too long to match' }) : found(page, undefined),
      ),
    );
  else {
    const whole = { start: prefix, end: endOfPrefix(prefix) };
    // While a transaction is partly applied, the index's counts include its changes.
    const at = asked.revision || store.at(revision);
    found(
      listFolder(store.index, readable, { ...folder, revision: at }),
      at === 0 ? countWithin(store.index, readable, whole) : undefined,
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
function patternIn(asked: Query): CompileResult | undefined {
  const [part, expression] = [asked.get('contains'), asked.get('matches')];
  if (((part ?? expression)?.length ?? 0) > patternLettersMax) return { ok: false, fault: 'it is too long' };
  if (part !== undefined) return literalPattern(part);
  return expression && patternOf(text(expression));
}
