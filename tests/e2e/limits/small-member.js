// @ts-check
/** Programs that have 256 MiB of memory, and clients that send or read exactly what a test says. */
import { ok } from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { freePort, Member } from '../../harness/member.js';
import { TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Socket } from 'node:net' */
/** @import { TestContext } from 'node:test' */
/** @import { Scope } from '../../harness/scope.js' */

export const mib = 1 << 20;
const capBytes = 256 * mib;

/**
 * A control group would need root. Instead, V8 is told that memory is short, and `capMemory` kills a process that takes
 * more, as the kernel would. Mapped files do not count, because the kernel can drop them.
 */
const smallHeap = { NODE_OPTIONS: '--max-old-space-size=128 --max-semi-space-size=1' };

/**
 * @param {Scope} scope
 * @param {readonly string[]} [flags]
 */
export async function startSmallMember(scope, flags = []) {
  const member = await Member.create(scope, { flags: ['--enable-v2', '--bcrypt-cost=4', ...flags] });
  withEnvironment(smallHeap, () => member.start());
  capMemory(scope, member.process);
  await member.ready();
  return member;
}

/**
 * @param {Scope} scope
 * @param {(address: string) => string[]} argsOf The arguments of `quorate` for a proxy at this address.
 */
export async function startSmallProxy(scope, argsOf) {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const proxy = new TestProcess(commandOf('quorate', ...argsOf(`127.0.0.1:${port}`)), { env: smallHeap });
  defer(scope, () => proxy.stop('SIGKILL'));
  capMemory(scope, proxy);
  await waitFor('the proxy', async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok === true);
  return { port, url, pid: proxy.pid };
}

/**
 * @param {Scope} scope
 * @param {Member} member
 * @param {string} address
 */
export function grpcProxyArgs(scope, member, address) {
  return [
    'grpc-proxy',
    'start',
    `--endpoints=${member.endpoint}`,
    `--listen-addr=${address}`,
    `--data-dir=${tempDir(scope)}`,
  ];
}

/**
 * Adds variables to the environment of the processes that `start` starts.
 *
 * @template Result
 * @param {Record<string, string>} variables
 * @param {() => Result} start
 */
export function withEnvironment(variables, start) {
  const { env } = process;
  process.env = { ...env, ...variables };
  try {
    return start();
  } finally {
    process.env = env;
  }
}

/**
 * @param {Scope} scope
 * @param {TestProcess | undefined} child
 */
function capMemory(scope, child) {
  const timer = setInterval(() => {
    if (child === undefined || !(peakBytesOf(child.pid) > capBytes)) return;
    console.error('killing a process that has taken more than 256 MiB');
    child.signal('SIGKILL');
  }, 20);
  defer(scope, () => clearInterval(timer));
}

/**
 * @param {TestContext} t
 * @param {number | undefined} pid
 */
export function checkMemory(t, pid) {
  const peak = peakBytesOf(pid);
  t.diagnostic(`peak memory: ${Math.round(peak / mib)} MiB`);
  ok(peak <= capBytes, `the process took ${Math.round(peak / mib)} MiB`);
}

/**
 * `NaN` if the process has ended.
 *
 * @param {number | undefined} pid
 */
function peakBytesOf(pid) {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return 1024 * (Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) - Number(/RssFile:\s*(\d+)/.exec(status)?.[1]));
  } catch {
    return Number.NaN;
  }
}

/**
 * The CPU time that a process has used. Unlike the time on the clock, it hardly depends on other work on the machine.
 *
 * @param {number | undefined} pid
 */
export function cpuMsOf(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

/**
 * @param {string} method
 * @param {string} target
 * @param {string} [body]
 * @param {number} [length] What the request announces.
 */
export function requestText(method, target, body = '', length = body.length) {
  const type = target.startsWith('/v2/keys') ? 'application/x-www-form-urlencoded' : 'application/json';
  return `${method} ${target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: ${type}\r\nContent-Length: ${length}\r\n\r\n${body}`;
}

/**
 * Sends a request, and reads nothing. Resolves when the response has begun.
 *
 * @param {Scope} scope
 * @param {number} port
 * @param {string | Uint8Array} request
 * @returns {Promise<Socket>}
 */
export async function sendWithoutReading(scope, port, request) {
  const socket = connect(port, '127.0.0.1');
  defer(scope, () => void socket.destroy());
  // The server may close the connection before a refused request is complete.
  socket.on('error', () => {});
  socket.write(request);
  await once(socket, 'readable');
  return socket;
}

/**
 * @param {Scope} scope
 * @param {number} port
 * @param {string | Uint8Array} request
 */
export async function statusOf(scope, port, request) {
  const socket = await sendWithoutReading(scope, port, request);
  const status = Number(String(socket.read()).split(' ')[1]);
  socket.destroy();
  return status;
}
