// @ts-check
/** Publishes the files as a release on GitHub. It stays a draft, which users cannot see, until all else is published. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReleaseError } from '../release/commands.js';
import { version } from '../release/targets.js';
import { releaseNotes } from './instructions.js';
import { conflict, gitTag } from './release.js';
import { isPrerelease, takesAlias } from './versions.js';

/** @import { Release, Step } from './release.js' */

/**
 * @typedef {{ name: string, url: string, state: string, digest: string | null }} Asset
 * @typedef {{ tag_name: string, draft: boolean, url: string, assets_url: string, upload_url: string }} GitHubRelease
 */

const repositoryApi = `${process.env.GITHUB_API_URL}/repos/${process.env.GITHUB_REPOSITORY}`;
const pageSize = 100;

/**
 * @param {Release} release
 * @returns {Promise<{ draft: Step[], announce: Step[], isLatest: boolean }>}
 */
export async function planGitHub({ folder, digests }) {
  // If the tag did not exist, GitHub would create it on the default branch.
  await call('GET', `${repositoryApi}/git/ref/tags/${gitTag}`);
  /** @type {GitHubRelease[]} A lookup by tag would not find a draft. */
  const releases = await list(`${repositoryApi}/releases`);
  const versions = releases.flatMap(({ draft, tag_name }) =>
    !draft && /^v\d/.test(tag_name) ? tag_name.slice(1) : [],
  );
  const isLatest = [version, ...versions].every((other) => takesAlias(version, other));
  let target = releases.find(({ tag_name }) => tag_name === gitTag);
  /** @type {Asset[]} */
  const assets = target === undefined ? [] : await list(target.assets_url);
  const ensureTarget = async () => (target ??= await createDraft());

  const draft = [...digests].flatMap(([name, digest]) => {
    const asset = assets.find((each) => each.name === name);
    if (asset?.state === 'uploaded') {
      if (asset.digest === digest) return [];
      throw conflict(`${name} in the GitHub release ${gitTag}`);
    }
    const run = async () => {
      // A failed upload can leave an empty asset, which blocks its name.
      if (asset !== undefined) await call('DELETE', asset.url);
      const url = (await ensureTarget()).upload_url.replace(/\{.*/, `?name=${encodeURIComponent(name)}`);
      await call('POST', url, readFileSync(join(folder, name)));
    };
    return { description: `upload ${name} to GitHub`, run };
  });
  const announce = {
    description: `publish the GitHub release ${gitTag}`,
    run: async () =>
      call('PATCH', (await ensureTarget()).url, { tag_name: gitTag, draft: false, make_latest: String(isLatest) }),
  };
  return { draft, announce: target?.draft === false ? [] : [announce], isLatest };
}

/** @returns {Promise<GitHubRelease>} */
function createDraft() {
  return call('POST', `${repositoryApi}/releases`, {
    tag_name: gitTag,
    name: `Quorate ${version}`,
    body: releaseNotes,
    draft: true,
    prerelease: isPrerelease(version),
  });
}

/** @param {string} url */
async function list(url) {
  const all = [];
  for (let page = 1; ; page++) {
    const items = await call('GET', `${url}?per_page=${pageSize}&page=${page}`);
    all.push(...items);
    if (items.length < pageSize) return all;
  }
}

/**
 * @param {string} method
 * @param {string} url
 * @param {Buffer | object} [content] A file, or a value to send as JSON.
 */
async function call(method, url, content) {
  const isFile = Buffer.isBuffer(content);
  const headers = {
    accept: 'application/vnd.github+json',
    authorization: `Bearer ${process.env.GITHUB_TOKEN}`,
    // An idle connection would go stale unnoticed while a synchronous command blocks this process.
    connection: 'close',
    'content-type': isFile ? 'application/octet-stream' : 'application/json',
  };
  const response = await fetch(url, { method, headers, body: isFile ? content : JSON.stringify(content) }).catch(
    (error) => {
      throw new ReleaseError(`${method} ${url}: ${error.cause?.message ?? error.message}`);
    },
  );
  const text = await response.text();
  if (!response.ok) throw new ReleaseError(`${method} ${url} returned ${response.status}: ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
