/**
 * The directory of one token in a store with the v2 API, such as an etcd up to version 3.5 or a public discovery service:
 *
 *     TOKEN/_config/size    how many members the new cluster has
 *     TOKEN/ID              one of them: name=url,name=url
 */

import type { Logger } from '../../../base/logger.js';
import { quote } from '../../../base/text/go-text.js';
import { parseJson, scalarText } from '../../../base/text/json.js';
import { withoutPassword } from '../../../base/text/redact.js';
import type { Registrant } from '../../../cluster/discovery.js';
import { type HttpClientResponse, type HttpRequest, request } from '../../../net/http-client.js';
import { type ProxyServer, parseProxy } from '../../../net/proxy-rules.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { type JoinableRegistry, type RegistryAtRevision, RegistryError } from './registry.js';

export interface UrlDiscovery {
  /** The token's directory: `http://10.0.0.9:2379/v2/keys/discovery/TOKEN`, or `https://discovery.example/TOKEN`. */
  readonly url: string;
  /** The HTTP proxy for reaching `url`: `http://host:port`. */
  readonly proxy?: string | undefined;
  readonly requestTimeoutMs?: number | undefined;
}

/** A node as the v2 API describes it. */
interface Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly nodes: readonly Node[];
}

const requestTimeoutMsDefault = 5000;
const redirectsMax = 10;
const codes = { keyNotFound: 100, exists: 105, outdatedIndex: 401 } as const;

export class UrlRegistry implements JoinableRegistry {
  readonly members: string;
  readonly #url: URL;
  /** As in etcd's discovery, proxy environment variables are ignored. */
  readonly #proxy: ProxyServer | 'none';
  readonly #timeoutMs: number;
  readonly #dialing: SecureDialing;

  /** Throws if a URL is invalid. */
  constructor({ url, proxy = '', requestTimeoutMs = requestTimeoutMsDefault }: UrlDiscovery, log: Logger) {
    this.#url = parseHttpUrl(url, 'discovery URL');
    this.#url.pathname = this.#url.pathname.replace(/\/+$/, '');
    const proxyUrl =
      proxy === '' ? undefined : parseHttpUrl(proxy.includes('://') ? proxy : `http://${proxy}`, 'proxy address');
    if (proxyUrl?.protocol === 'https:')
      throw new RegistryError(`invalid proxy address ${quote(withoutPassword(proxy))}: use http`);
    this.#proxy = (proxyUrl && parseProxy(proxyUrl.href, 'http')) ?? 'none';
    this.#timeoutMs = requestTimeoutMs;
    this.#dialing = new SecureDialing({}, log);
    this.members = `${this.#url.pathname}/`;
  }

  async read(): Promise<RegistryAtRevision> {
    const size = await this.#get('/_config/size');
    const { node, index } = await this.#get('');
    const registrants = [...(node?.nodes ?? [])].sort((a, b) => a.createdIndex - b.createdIndex);
    return {
      size: size.node?.value,
      registrants: registrants
        .map(({ key, value }) => ({ id: key.slice(key.lastIndexOf('/') + 1), urls: value.trim() }))
        .filter(({ id }) => id !== '_config'),
      revision: Number(index),
    };
  }

  /** Registers this member unless its entry exists. The next `read` shows if an earlier start wrote the entry. */
  async register({ id, urls }: Registrant): Promise<void> {
    const response = await this.#request(`/${id}?prevExist=false`, {
      method: 'PUT',
      headers: { 'Content-Type': 'application/x-www-form-urlencoded' },
      body: new URLSearchParams({ value: urls }).toString(),
      timeoutMs: this.#timeoutMs,
    });
    if (response.status >= 300 && codeOf(response) !== codes.exists) throwError(response);
  }

  async waitForChange(since: number): Promise<void> {
    const response = await this.#request(`?wait=true&recursive=true&waitIndex=${since + 1}`, { method: 'GET' });
    if (response.status >= 300 && codeOf(response) !== codes.outdatedIndex) throwError(response);
  }

  /** `node` is undefined if the key does not exist. */
  async #get(path: string): Promise<{ readonly node: Node | undefined; readonly index: string }> {
    const response = await this.#request(path, { method: 'GET', timeoutMs: this.#timeoutMs });
    const index = String(response.headers['x-etcd-index'] ?? '0');
    if (codeOf(response) === codes.keyNotFound) return { node: undefined, index };
    const json = objectOf(parseJson(response.body));
    if (response.status >= 300) throwError(response);
    if (json.node === undefined) throw new RegistryError('discovery: bad discovery endpoint');
    return { node: nodeOf(json.node), index: /^\d+$/.test(index) ? index : '0' };
  }

  /** Sends a request. Rejects with a retryable error if the service does not respond or reports a server error. */
  async #request(path: string, options: Omit<HttpRequest, 'path' | 'dialing'>): Promise<HttpClientResponse> {
    let url = new URL(this.#url);
    const [subpath = '', query = ''] = path.split('?');
    url.pathname += subpath;
    url.search = query;
    const route = { proxy: this.#proxy, dialing: this.#dialing };
    for (let redirects = 0; ; redirects++) {
      const response = await request(url.origin, { ...route, path: url.pathname + url.search, ...options });
      const { status, headers } = response;
      if (status >= 500) throw new Error(`${withoutPassword(url.href)} returned status ${status}`);
      if (status < 300 || status >= 400 || headers.location === undefined || redirects === redirectsMax)
        return response;
      // As in etcd, every kind of redirect keeps the method and the body.
      url = parseHttpUrl(new URL(headers.location, url).href, 'redirect');
    }
  }
}

function parseHttpUrl(text: string, what: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new RegistryError(`invalid ${what} ${quote(withoutPassword(text))}`);
  return url;
}

const objectOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? { ...value } : {};

/** Parses a v2 node and its direct children. Deeper levels are ignored. */
export function nodeOf(value: unknown, isChild = false): Node {
  const { key, value: text, createdIndex, nodes } = objectOf(value);
  return {
    key: scalarText(key),
    value: scalarText(text),
    createdIndex: Number(scalarText(createdIndex)),
    nodes: Array.isArray(nodes) && !isChild ? nodes.map((node) => nodeOf(node, true)) : [],
  };
}

const codeOf = ({ body }: HttpClientResponse): unknown => objectOf(parseJson(body)).errorCode;

/** Formats an error of the v2 API as Go's client does. */
export function throwError({ status, body }: HttpClientResponse): never {
  const { errorCode, message, cause, index } = objectOf(parseJson(body));
  if (errorCode === undefined) throw new RegistryError(`discovery: bad discovery endpoint (status ${status})`);
  throw new RegistryError(
    `${scalarText(errorCode)}: ${scalarText(message)} (${scalarText(cause)}) [${scalarText(index)}]`,
  );
}
