// Proves: the READMEs of both packages lose what is only true in a clone, and an outdated edit stops the packing.
// Both packages have the generated references in full.
import { doesNotMatch, match, throws } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../run.js';
import { writeDocuments } from './documents.js';
import { client, quorate } from './packages.js';

function packedPage(t, wanted, page) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-documents-'));
  t.after(() => rmSync(folder, { recursive: true }));
  writeDocuments({ pages: [], ...wanted }, folder);
  return readFileSync(join(folder, page), 'utf8');
}

const readmeOf = (t, wanted) => packedPage(t, wanted, 'README.md');

test('the packages have the generated references, and not the short pages that stand in for them', (t) => {
  const recipes = packedPage(t, client, 'docs/reference/recipes-reference.md');
  match(recipes, /every export of `quorate-client\/recipes`/);
  match(recipes, /^### Queue$/m);
  const alerts = 'docs/reference/alerts.md';
  match(packedPage(t, { ...quorate, pages: [alerts] }, alerts), /^### EtcdNoLeader$/m);
});

test("the client's README uses the package's own name, and does not ask the reader to replace it", (t) => {
  const readme = readmeOf(t, client);
  match(readme, /^# quorate-client\n/);
  match(readme, /^import \{ connect \} from 'quorate-client';$/m);
  match(readme, /in your project:\n\n```sh\nnpm install /);
  doesNotMatch(readme, /replace `quorate|not on npm/);
});

test('the guides that go with the client import from its package', () => {
  for (const page of [client.readme, ...client.pages.filter((each) => each.includes('/how-to/'))])
    doesNotMatch(readFileSync(join(root, page), 'utf8'), /from 'quorate['/]/, page);
});

test("the server's README does not say that it is not on npm", (t) => {
  doesNotMatch(readmeOf(t, quorate), /not on npm/);
});

test('an edit that matches nothing is an error', (t) => {
  for (const edits of ['readmeEdits', 'unpublishedEdits'])
    for (const passage of ['no such words', /no such words/])
      throws(
        () => readmeOf(t, { ...client, [edits]: [[passage, '']] }),
        /client\.md no longer contains .*no such words/,
      );
});
