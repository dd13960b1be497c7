// @ts-check
/** `npm run docs`: installs the generator in `site/`, and builds the manual as a static site in `dist/site`. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withPublishedNames } from '../publish/npm-names.js';
import { compile, install, node, root } from '../run.js';
import { images, pages, sitePathOf, textOf } from './pages.js';

const site = join(root, 'site');
/** VitePress compiles each page into a module that imports Vue, so the pages must lie beside its packages. */
const staged = join(site, 'pages');

const segments = (process.env.SITE_BASE ?? '').split('/').filter(Boolean);
if (!segments.every((segment) => /^(?!\.+$)[\w.~-]+$/.test(segment))) {
  console.error(`SITE_BASE must be a path such as /quorate/, not ${process.env.SITE_BASE}`);
  process.exit(2);
}

install();
compile();
// Imported here, because a fresh clone has not compiled what the generators import.
const { generatedPages } = await import('../docs/generated-pages.js');
install(site);
rmSync(staged, { recursive: true, force: true });
cpSync(join(root, 'ui/public/mark.svg'), join(staged, 'public', 'mark.svg'));
for (const image of images) cpSync(join(root, image), join(staged, image));
for (const page of pages) {
  const copy = join(staged, sitePathOf(page));
  mkdirSync(dirname(copy), { recursive: true });
  const text = generatedPages.get(page) ?? textOf(page);
  // The site shows HTML as text, which would reveal the comments around generated tables.
  writeFileSync(copy, withPublishedNames(text).replace(/^<!--.*?-->$/gms, ''));
}
node(join(site, 'node_modules', 'vitepress', 'bin', 'vitepress.js'), ['build', site], {
  env: { ...process.env, SITE_BASE: ['', ...segments, ''].join('/') },
});
rmSync(staged, { recursive: true });
console.log('built dist/site; to view it, run: npm --prefix site run preview');
