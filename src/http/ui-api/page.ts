/**
 * Serves the dashboard at `/ui/`. `npm run build` builds and compresses its files.
 *
 * The security headers restrict it to this member, and forbid framing. All its URLs are relative, so it also works
 * under a proxy's path prefix.
 */
import type { Bytes } from '../../base/bytes.js';
import { jsonText } from '../../base/text/json.js';
import { bodiless, type Serve } from '../exchange.js';
import { errorResponse, type Handler, notFound } from '../message.js';
import { parseAccept } from '../metrics/negotiation.js';
import type { PageSettings, Startup } from './views.js';

export interface PageFile {
  readonly type: string;
  readonly plain: Bytes;
  readonly gzip: Bytes;
}

export interface Page {
  /** If false, the dashboard is read-only. Either way, the API enforces the user's permissions. */
  readonly canChange: boolean;
  /** Looks up a file by name, such as `index.html`. Undefined if there is no such file. */
  file(name: string): PageFile | undefined;
}

export const pagePath = '/ui/';

const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

export const pageHeaders = {
  'Content-Security-Policy': policy,
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
} as const;

/** `startup` is given while the member cannot serve yet. */
export function pageRoutes(page: Page, startup?: () => Startup): readonly (readonly [path: string, serve: Serve])[] {
  return [
    // A proxy may have stripped a path prefix, so the redirect is relative.
    ['/ui', bodiless((_, respond) => respond({ status: 308, headers: { ...pageHeaders, Location: 'ui/' }, body: '' }))],
    [pagePath, bodiless(pageHandler(page, startup))],
  ];
}

/**
 * Sends a browser from `/` to the dashboard. This is not a route, because a route for `/` would match every path.
 * Browsers are recognized by XHTML in `Accept`: Java's default client asks for HTML too.
 */
export function withRootRedirect(inner: Serve): Serve {
  return (exchange) => {
    const { method, path, headers } = exchange.head;
    const isBrowser = path === '/' && method === 'GET' && headers.accept?.includes('application/xhtml+xml') === true;
    return isBrowser ? redirectToDashboard(exchange) : inner(exchange);
  };
}

const redirectToDashboard = bodiless((_, respond) =>
  respond({ status: 302, headers: { ...pageHeaders, 'Cache-Control': 'no-store', Location: 'ui/' }, body: '' }),
);

function pageHandler(page: Page, startup: (() => Startup) | undefined): Handler {
  return ({ method, path, headers }, respond) => {
    if (method !== 'GET' && method !== 'HEAD') return respond(wrongMethod);
    const name = path.slice(pagePath.length) || 'index.html';
    if (name === 'settings.json') {
      const body = jsonText({ canChange: page.canChange, startup: startup?.() } satisfies PageSettings);
      return respond({ status: 200, headers: headersOf('application/json', false), body });
    }
    const file = page.file(name);
    if (file === undefined) return respond(name === 'index.html' ? notBuilt : notFound);
    const { plain, gzip, type } = file;
    const isGzip = parseAccept(headers['accept-encoding'] ?? '').some(
      ({ value, quality }) => (value === 'gzip' || value === '*') && quality > 0,
    );
    const shared = { ...headersOf(type, hashedName.test(name)), Vary: 'Accept-Encoding' };
    respond({
      status: 200,
      headers: isGzip ? { ...shared, 'Content-Encoding': 'gzip' } : shared,
      body: isGzip ? gzip : plain,
    });
  };
}

/** `index-hKE2v40P.js`: the name changes with the content. */
const hashedName = /-[\w-]{8}\.[a-z]+$/;

const headersOf = (type: string, isImmutable: boolean) => ({
  ...pageHeaders,
  'Content-Type': type,
  'Cache-Control': isImmutable ? 'public, max-age=31536000, immutable' : 'no-cache',
});

const wrongMethod = errorResponse(405, 'Method Not Allowed', { Allow: 'GET, HEAD' });
const notBuilt = errorResponse(404, 'the dashboard is not built: run `npm run build`');
