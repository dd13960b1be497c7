/** Chooses the endpoint for a path. Paths that are not clean are redirected, by the rules of Go's `ServeMux`. */

import { type Port, routeDemands } from '../auth/demands.js';
import { check } from '../base/check.js';
import { cleanPath } from '../base/text/go-text.js';
import { bodiless, bufferedSmall, type Serve } from './exchange.js';
import { type Handler, type HttpHead, type HttpResponse, methodNotAllowed, notFound } from './message.js';

/** Exact paths. A path that ends with a slash also matches everything below it, unless a longer one does. */
export type Routes = ReadonlyMap<string, Serve>;

const v2PathPattern = /^\/v2\//;
/** A quick test for paths that need cleaning. It has false positives. */
const maybeUnclean = /^(?!\/)|\/[/.]/;
const slashCode = 0x2f;
const permanentRedirect = { status: 301, text: 'Moved Permanently' };
const temporaryRedirect = { status: 307, text: 'Temporary Redirect' };
const unmatched = bodiless((_, respond) => respond(notFound));

export function router(routes: Routes): Serve {
  const subtrees = [...routes].filter(([path]) => path.endsWith('/')).sort(([a], [b]) => b.length - a.length);
  const lackingSlash = new Set(subtrees.map(([path]) => path.slice(0, -1)).filter((path) => !routes.has(path)));
  const serveOf = (path: string) => routes.get(path) ?? subtrees.find((subtree) => isBelow(path, subtree[0]))?.[1];
  return (exchange) => {
    const { method } = exchange.head;
    const isV2 = v2PathPattern.test(exchange.head.path);
    // In etcd 3.4's version of Go, escaped slashes and dots were treated like unescaped ones.
    const path = isV2 ? exchange.head.path : (exchange.head.escapedPath ?? exchange.head.path);
    const cleaned = method === 'CONNECT' ? path : cleanUrlPath(path);
    const canonical = lackingSlash.has(cleaned) ? `${cleaned}/` : cleaned;
    if (canonical === path) return (serveOf(path) ?? unmatched)(exchange);
    const { status, text } = isV2 ? permanentRedirect : temporaryRedirect;
    return bodiless((request, respond) => respond(redirect(request, canonical, status, text)))(exchange);
  };
}

/** Whether `path` is in `subtree`. Tests the trailing slash first, because that rules out most subtrees. */
const isBelow = (path: string, subtree: string): boolean =>
  path.length >= subtree.length && path.charCodeAt(subtree.length - 1) === slashCode && path.startsWith(subtree);

/** The routes of one port of the server. Each must declare the permission that it requires. */
export function portRouter(port: Port, routes: Routes): Serve {
  for (const path of routes.keys()) {
    check(Object.hasOwn(routeDemands[port], path), 'every route has its row in auth/demands.ts');
  }
  return router(routes);
}

type HandlerRoutes = Iterable<readonly [path: string, handler: Handler]>;

export function bufferedRoutes(routes: HandlerRoutes): Routes {
  return new Map([...routes].map(([path, handler]) => [path, bufferedSmall(handler)]));
}

export function bodilessRoutes(routes: HandlerRoutes): Routes {
  return new Map([...routes].map(([path, handler]) => [path, bodiless(handler)]));
}

/** Rejects all methods except GET. As in etcd, that includes HEAD. */
export function onlyGet(handler: Handler): Handler {
  return (request, respond) => (request.method === 'GET' ? handler(request, respond) : respond(methodNotAllowed));
}

/** Removes `.`, `..` and repeated slashes, but keeps a slash at the end. */
function cleanUrlPath(path: string): string {
  if (!maybeUnclean.test(path)) return path;
  const clean = cleanPath(path);
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean;
}

function redirect(request: HttpHead, path: string, status: number, text: string): HttpResponse {
  const location = encodeURI(path) + (request.query === '' ? '' : `?${request.query}`);
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  const headers = { Location: location, ...(isRead && { 'Content-Type': 'text/html; charset=utf-8' }) };
  const escaped = location
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&#34;');
  const body = request.method === 'GET' ? `<a href="${escaped}">${text}</a>.\n\n` : '';
  return { status, headers, body };
}
