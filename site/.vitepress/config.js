// @ts-check
/** VitePress's settings. Run it with `npm run docs`, which first copies the pages here. */
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { repositoryUrl } from '../../tools/site/pages.js';
import { sidebar } from '../../tools/site/sidebar.js';
import { repositoryMarkdown } from './markdown.js';
import { tables, withRowsAsSections } from './tables.js';

const base = process.env.SITE_BASE ?? '/';
const repository = repositoryUrl(process.env);

export default defineConfig({
  title: 'Quorate',
  description: 'etcd in TypeScript: a strongly consistent, replicated key-value store',
  base,
  head: [['link', { rel: 'icon', href: `${base}mark.svg` }]],
  srcDir: 'pages',
  outDir: '../dist/site',
  metaChunk: true,
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // In the manual, `<name>` and `{name}` are text.
    html: false,
    attrs: { disable: true },
    anchor: { slugify: slug },
    config: (md) => void md.use(repositoryMarkdown).use(tables),
  },
  // The search index is one large chunk, which is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  themeConfig: {
    logo: '/mark.svg',
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'Install', link: '/docs/how-to/install' },
      { text: 'Client', link: '/docs/reference/client-reference' },
      { text: 'Troubleshooting', link: '/docs/how-to/recovery' },
      ...(repository === undefined ? [] : [{ text: 'Source', link: repository }]),
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        _render: (source, env, md) => withRowsAsSections(md.render(source, env)),
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            // Every word must match, so drop what surrounds a pasted error: its callers' prefixes, addresses and IDs.
            tokenize: (query) =>
              query
                .replace(/^.*\bdesc = |^.*\b(?:Error|x509|bind|connect): |\S+:\d{2,5}\S*|\b[\da-f]{14,16}\b/g, '')
                .split(/[\s\p{P}]+/u)
                .filter(Boolean),
            boostDocument: (id) => (/\/internals\/|\/CHANGELOG|\/earlier-releases/.test(id) ? 0.4 : 1),
          },
        },
      },
    },
  },
});
