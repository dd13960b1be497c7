// @ts-check
/** Which Markdown files the site has, and where their links lead there. Paths are relative to the repository. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from '../run.js';

/**
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === 'node_modules' || entry.name.startsWith('.')) return [];
    return entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`];
  });
}

const files = [...readdirSync(root), ...['docs', 'examples', 'deploy'].flatMap(filesIn)].sort();
export const pages = files.filter((path) => path.endsWith('.md'));
export const images = files.filter((path) => /\.(png|svg|jpe?g|gif|webp)$/.test(path));

/** @param {string} page */
export const textOf = (page) => readFileSync(join(root, page), 'utf8');

/**
 * A README becomes the index of its folder.
 *
 * @param {string} page
 */
export const sitePathOf = (page) => `/${page}`.replace(/\/README\.md$/, '/index.md');

/** @param {NodeJS.ProcessEnv} env */
export function repositoryUrl({ GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name }) {
  return server && name ? `${server}/${name}` : undefined;
}

/**
 * The site's address for a link. A link to a source file has none unless `env` names a repository.
 *
 * @param {{ page: string, target: string }} link
 * @param {NodeJS.ProcessEnv} env
 */
export function resolveLink({ page, target }, env) {
  if (/^([a-z]+:|#)/.test(target)) return target;
  const [file = '', anchor = ''] = target.split(/(?=#)/);
  const path = posix.join(posix.dirname(page), decodeURI(file));
  const linked = [path, posix.join(path, 'README.md')].find((each) => pages.includes(each));
  if (linked !== undefined) return sitePathOf(linked) + anchor;
  if (!existsSync(join(root, path))) throw new Error(`${page} links to ${target}, which does not exist`);
  const repository = repositoryUrl(env);
  if (repository === undefined) return undefined;
  const view = statSync(join(root, path)).isDirectory() ? 'tree' : 'blob';
  return `${repository}/${view}/${env.GITHUB_SHA || 'HEAD'}/${encodeURI(path)}${anchor}`;
}
