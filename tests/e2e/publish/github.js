// @ts-check
/** A stand-in for GitHub's API for releases, written from its documentation, because GitHub cannot run locally. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { sha256 } from '../../../tools/release/files.js';
import { defer } from '../../harness/scope.js';

/** @import { Scope } from '../../harness/scope.js' */

/** @typedef {[status: number, body?: unknown]} Answer */

const { GITHUB_API_URL, GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_REF_NAME, GITHUB_TOKEN } = process.env;
const api = `${GITHUB_API_URL}/repos/${GITHUB_REPOSITORY}`;
const downloads = `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/releases/download/${GITHUB_REF_NAME}/`;
const links = {
  url: `${api}/releases/1`,
  assets_url: `${api}/releases/1/assets`,
  upload_url: `${api}/uploads{?name,label}`,
};

export class GitHub {
  /** @type {{ draft: boolean }[]} The first one owns the assets. */
  releases = [];
  /** @type {Map<string, { name: string, url: string, state: string, digest: string | null }>} */
  assets = new Map();
  /** The upload of this file fails and leaves an empty asset. */
  failingUpload = '';
  /** @type {Map<string, Buffer>} */
  #contents = new Map();

  /** @param {Scope} scope */
  static async start(scope) {
    const github = new GitHub();
    const server = createServer(async (request, response) => {
      const url = new URL(request.url ?? '', api);
      const content = await buffer(request);
      const isOwner = request.headers.authorization === `Bearer ${GITHUB_TOKEN}`;
      const [status, body] = isOwner ? github.#call(request.method ?? '', url, content) : github.#download(url);
      response.writeHead(status).end(Buffer.isBuffer(body) ? body : JSON.stringify(body));
    });
    await once(server.listen(Number(new URL(api).port), '127.0.0.1').unref(), 'listening');
    defer(scope, () => server.close());
    return github;
  }

  /** @type {(method: string, url: URL, content: Buffer) => Answer} */
  #call(method, url, content) {
    const name = url.searchParams.get('name') ?? '';
    switch (`${method} ${(url.origin + url.pathname).replace(api, '')}`) {
      case `GET /git/ref/tags/${GITHUB_REF_NAME}`:
        return [200, {}];
      case 'GET /releases':
        return [200, this.releases];
      case 'POST /releases':
        this.releases.unshift({ ...JSON.parse(String(content)), ...links });
        return [201, this.releases[0]];
      case 'PATCH /releases/1':
        return [200, Object.assign(this.releases[0] ?? {}, JSON.parse(String(content)))];
      case 'GET /releases/1/assets':
        return [200, [...this.assets.values()]];
      case 'POST /uploads':
        return this.#upload(name, content);
      case 'DELETE /asset':
        return [this.assets.delete(name) ? 204 : 404];
      default:
        return [404];
    }
  }

  /** @type {(name: string, content: Buffer) => Answer} */
  #upload(name, content) {
    if (this.assets.has(name)) return [422];
    const asset = { name, url: `${api}/asset?name=${name}`, state: 'starter', digest: null };
    this.assets.set(name, asset);
    if (name === this.failingUpload) return [502];
    this.#contents.set(name, content);
    return [201, Object.assign(asset, { state: 'uploaded', digest: `sha256:${sha256(content)}` })];
  }

  /** @type {(url: URL) => Answer} */
  #download(url) {
    const content = this.#contents.get(url.href.replace(downloads, ''));
    return content !== undefined && this.releases[0]?.draft === false ? [200, content] : [404];
  }
}
