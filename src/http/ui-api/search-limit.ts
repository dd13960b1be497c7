/** Limits the searches by regular expression that are in progress, because each holds its compiled pattern in memory. */
import type { KeyView } from './key-view.js';

const searchesMax = 16;

export function withSearchLimit(view: KeyView): KeyView {
  let searches = 0;
  return (deps, query, done) => {
    if (query.get('matches') === undefined) return view(deps, query, done);
    if (searches >= searchesMax) return done({ error: 'too many searches are in progress: try again', status: 429 });
    searches++;
    view(deps, query, (result) => {
      searches--;
      done(result);
    });
  };
}
