// @ts-check
/** Adapts VitePress to Markdown that is written to be read in the repository. */
import { resolveLink } from '../../tools/site/pages.js';

/** @import { MarkdownRenderer } from 'vitepress' */

/** @param {MarkdownRenderer} md */
export function repositoryMarkdown(md) {
  md.core.ruler.after('inline', 'repository-links', ({ tokens, env }) => {
    for (const { children } of tokens) rewriteLinks(children ?? [], env.relativePath);
  });
  // The highlighter does not know PromQL, and would warn about every block.
  md.core.ruler.push('plain-promql', ({ tokens }) => {
    for (const token of tokens) if (token.info === 'promql') token.info = 'text';
  });
  // Vue would evaluate `{{ ... }}`, which Helm and Prometheus use too.
  for (const name of ['text', 'code_inline']) {
    const render = md.renderer.rules[name];
    if (render) md.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}

/**
 * A link that has no address on the site becomes plain text.
 *
 * @param {ReturnType<MarkdownRenderer['parse']>} tokens
 * @param {string} page
 */
function rewriteLinks(tokens, page) {
  let isPlain = false;
  for (const token of tokens) {
    if (token.type === 'link_open') {
      const address = resolveLink({ page, target: token.attrGet('href') ?? '' }, process.env);
      isPlain = address === undefined;
      if (address !== undefined) token.attrSet('href', address);
    }
    if (isPlain && token.tag === 'a') token.type = 'text';
  }
}
