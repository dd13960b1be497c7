// @ts-check
/**
 * The pages that are generated whenever the site or a package is built. Compile `src/` first.
 *
 * At each of their paths, the repository has only a short page that says where to read the whole one. Links to the path
 * therefore work everywhere.
 */
import { alertsText } from '../alerts.js';
import { alertsPageOf } from './alerts-page.js';
import { clientReference, recipesReference } from './reference.js';

/** @type {ReadonlyMap<string, string>} The text of each page, by its path from the root. */
export const generatedPages = new Map([
  ['docs/reference/alerts.md', alertsPageOf(alertsText)],
  ['docs/reference/client-reference.md', clientReference()],
  ['docs/reference/recipes-reference.md', recipesReference()],
]);
