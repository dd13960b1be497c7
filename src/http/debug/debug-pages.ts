/**
 * `/debug/pprof/`: what this member spends its time and memory on. `profile` and `heap` are for `go tool pprof`, under
 * the same paths as in etcd. Paths with an extension are for Chrome's developer tools.
 */

import { CallPermission } from '../../auth/call-permission.js';
import type { Guard } from '../../auth/guard.js';
import type { Bytes } from '../../base/bytes.js';
import { errors } from '../../wire/errors.js';
import { bodiless, type Receiver, type Serve } from '../exchange.js';
import {
  errorResponse,
  type Handler,
  type HttpResponse,
  methodNotAllowed,
  type Respond,
  textType,
} from '../message.js';
import type { Gzip } from '../metrics/scrape.js';
import { rootCaller } from '../root-access.js';
import { onlyGet, type Routes } from '../router.js';
import type { CpuProfile, Profiler } from './profiler.js';

export interface DebugDeps {
  readonly profiler: Profiler;
  readonly gzip: Gzip | undefined;
  readonly argv: readonly string[];
  readonly guard: Guard;
  /** Calls `ready` when the cluster can do without this member for a few seconds. */
  beforePause(ready: () => void): void;
  /**
   * Used by a proxy, which has no user database. Asks the cluster whether the token is root's, and reports the reason
   * if not.
   */
  readonly verifyRoot?: (token: string | undefined, done: (error: string | undefined) => void) => void;
}

const prefix = '/debug/pprof/';
const defaultSeconds = 30;
const secondsMax = 3600;
const noSniff = { 'X-Content-Type-Options': 'nosniff' };
/** With this header, `go tool pprof` shows the text of an error. */
const pprofHeader = { 'X-Go-Pprof': '1' };

export function debugRoutes(deps: DebugDeps): Routes {
  const { profiler, argv, gzip } = deps;
  const pprof = (name: string, bytes: Bytes, respond: Respond) => {
    if (gzip === undefined) respond(fileResponse(name, bytes));
    else gzip(bytes, (compressed) => respond(fileResponse(name, compressed)));
  };
  const json = (name: string, profile: object, respond: Respond) =>
    respond(fileResponse(name, JSON.stringify(profile)));
  const simple: readonly (readonly [string, Handler])[] = [
    ['', indexHandler],
    ['cmdline', (_, respond) => respond(pageResponse(textType, argv.join('\0')))],
    ['heap', (_, respond) => pprof('heap', profiler.pprof.heap(profiler.heap()), respond)],
    ['heap.heapprofile', (_, respond) => json('heap.heapprofile', profiler.heap(), respond)],
  ];
  return new Map<string, Serve>([
    ...simple.map(([name, handler]) => [`${prefix}${name}`, bodiless(onlyGet(handler))] as const),
    [
      `${prefix}profile`,
      serveCpuProfile(profiler, (profile, respond) => pprof('profile', profiler.pprof.cpu(profile), respond)),
    ],
    [
      `${prefix}cpu.cpuprofile`,
      serveCpuProfile(profiler, (profile, respond) => json('cpu.cpuprofile', profile, respond)),
    ],
    [`${prefix}heap.heapsnapshot`, serveHeapSnapshot(deps)],
  ]);
}

const pageResponse = (type: string, body: string): HttpResponse => ({
  status: 200,
  headers: { ...noSniff, 'Content-Type': type },
  body,
});

const fileResponse = (name: string, body: string | Bytes): HttpResponse => ({
  status: 200,
  headers: {
    ...noSniff,
    'Content-Type': 'application/octet-stream',
    'Content-Disposition': `attachment; filename="${name}"`,
  },
  body,
});

/** Also handles requests for Go's other profiles, such as `goroutine`. */
const indexHandler: Handler = ({ path }, respond) => {
  respond(path === prefix ? pageResponse('text/html; charset=utf-8', indexPage) : unknownProfile);
};
const unknownProfile = errorResponse(404, 'Unknown profile', pprofHeader);

/** Records for `?seconds=N`, or until the client leaves. */
function serveCpuProfile(profiler: Profiler, send: (profile: CpuProfile, respond: Respond) => void): Serve {
  return (exchange) => {
    let end: (() => void) | undefined;
    return {
      received() {
        const { method, query } = exchange.head;
        const respond: Respond = (response) => exchange.respond(response);
        if (method !== 'GET') return respond(methodNotAllowed);
        end = profiler.recordCpu(secondsOf(query), (profile) => send(profile, respond));
        if (end === undefined) respond(alreadyRecording);
      },
      canceled: () => end?.(),
    };
  };
}

const alreadyRecording = errorResponse(
  500,
  'Could not enable CPU profiling: cpu profiling already in use',
  pprofHeader,
);

function secondsOf(query: string): number {
  const seconds = Number.parseInt(new URLSearchParams(query).get('seconds') ?? '', 10);
  return seconds > 0 ? Math.min(seconds, secondsMax) : defaultSeconds;
}

/**
 * Serves a heap snapshot. It requires root when authentication is enabled, because the heap contains tokens and
 * passwords.
 */
function serveHeapSnapshot({ profiler, guard, beforePause, verifyRoot }: DebugDeps): Serve {
  return (exchange) => {
    let sending: Receiver = {};
    let permission: CallPermission | undefined;
    const reject = (text: string) => exchange.respond(errorResponse(403, text));
    const send = () => {
      if (exchange.ended) return;
      if (permission?.error !== undefined) return reject(errors[permission.error].text);
      exchange.begin(200, fileResponse('heap.heapsnapshot', '').headers);
      sending = profiler.sendHeapSnapshot(exchange);
    };
    return {
      received() {
        const { head } = exchange;
        if (head.method !== 'GET') return exchange.respond(methodNotAllowed);
        if (verifyRoot !== undefined)
          return verifyRoot(head.headers.authorization, (error) => (error === undefined ? send() : reject(error)));
        const caller = rootCaller(guard, head);
        if (typeof caller === 'string') return reject(errors[caller].text);
        permission = new CallPermission(guard, caller, (present) => guard.checkRoot(present));
        beforePause(send);
      },
      drained() {
        if (permission?.error === undefined) return sending.drained?.();
        sending.canceled?.();
        exchange.abort();
      },
      canceled: () => sending.canceled?.(),
    };
  };
}

const indexPage = `<!DOCTYPE html>
<html lang="en">
<title>${prefix}</title>
<style>
  body { font: 16px/1.5 system-ui, sans-serif; max-width: 48rem; margin: 2rem auto; padding: 0 1rem; color-scheme: light dark }
  dt { margin-top: 1rem }
  dd { margin-left: 2rem }
</style>
<h1>Profiles of this member</h1>
<p>A profile names functions, but no keys and values. Only a heap snapshot contains data.</p>

<h2>For <code>go tool pprof</code></h2>
<dl>
  <dt><a href="profile?seconds=10">profile</a>
  <dd>Where the processor spends its time, for <code>?seconds=N</code>; by default ${defaultSeconds}.
  <dt><a href="heap">heap</a>
  <dd>Which functions allocated the memory that is in use now.
</dl>

<h2>For Chrome's developer tools</h2>
<dl>
  <dt><a href="cpu.cpuprofile?seconds=10">cpu.cpuprofile</a>
  <dd>The same as <code>profile</code>. Open it in the panel Performance.
  <dt><a href="heap.heapprofile">heap.heapprofile</a>
  <dd>The same as <code>heap</code>. Open it in the panel Memory.
  <dt><a href="heap.heapsnapshot">heap.heapsnapshot</a>
  <dd>All objects. <strong>The member stands still for about a second per 40 MB of heap.</strong> If it leads, it hands
    over the leadership first.
</dl>

<h2>Others</h2>
<dl>
  <dt><a href="cmdline">cmdline</a>
  <dd>The command line, separated by zero bytes.
  <dt><a href="../vars">/debug/vars</a>
  <dd>Memory and the state of raft.
</dl>
`;
