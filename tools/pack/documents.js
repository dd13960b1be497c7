/**
 * Copies the documents of a package. Their links work there: a link to a page or file that the package does not have
 * becomes plain text, and a list item that begins with such a link is left out.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { generatedPages } from '../docs/generated-pages.js';
import { edited } from '../edits.js';
import { root } from '../run.js';
import { renamedIn } from './packages.js';

/** Call it last: what is in `folder` by then can be linked to. */
export function writeDocuments(wanted, folder) {
  const { readme, pages } = wanted;
  /** From places in the repository to places in the package. */
  const places = new Map([...pages.map((page) => [page, page]), [readme, 'README.md']]);
  const placeOf = (path) => places.get(path) ?? (existsSync(join(folder, path)) ? path : undefined);
  for (const [source, place] of places) {
    const original = generatedPages.get(source) ?? readFileSync(join(root, source), 'utf8');
    const text = renamedIn(wanted, source === readme ? editedReadme(wanted, original) : original);
    const file = join(folder, place);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(
      file,
      withLinks(text, (target) => moved(target, source, place, placeOf)),
    );
  }
}

/** For a release, `tools/publish/pages.js` has already replaced what the page says about building from a clone. */
function editedReadme({ readme, readmeEdits, unpublishedEdits }, text) {
  const isPublished = /^npm install .*@\d/m.test(text);
  return edited(readme, text, [...readmeEdits, ...(isPublished ? [] : unpublishedEdits)]);
}

/** The target of a link after its page has moved, or undefined if the package does not have it. */
function moved(target, from, to, placeOf) {
  if (/^(https?:|#)/.test(target)) return target;
  const [path, anchor] = target.split('#');
  const place = placeOf(relative('', join(dirname(from), path)).replaceAll('\\', '/'));
  if (place === undefined) return undefined;
  return `${relative(dirname(to), place).replaceAll('\\', '/')}${anchor === undefined ? '' : `#${anchor}`}`;
}

function withLinks(text, move) {
  const link = /(!?)\[([^\]]*)\]\(([^)\s]+)\)/g;
  const lines = text.split('\n').filter((line) => {
    const target = /^- \[[^\]]*\]\(([^)\s]+)\)/.exec(line)?.[1];
    return target === undefined || move(target) !== undefined;
  });
  return lines.join('\n').replace(link, (_, image, words, target) => {
    const place = move(target);
    if (place !== undefined) return `${image}[${words}](${place})`;
    return image === '' ? words : '';
  });
}
