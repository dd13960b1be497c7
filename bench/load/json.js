/**
 * The load generator for the JSON gateway and the v2 API. Each client has an HTTP/1.1 connection of its own, and sends
 * its next request when it has received a response. It takes the flags of `main.js`, except `connections`, and prints
 * the same figures.
 */
import { connect } from 'node:net';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../dist/base/random.js';
import { cpuSeconds, residentMiB } from '../../tests/harness/resource-usage.js';
import { readFlags } from './flags.js';
import { Latencies } from './latencies.js';
import { keyPrefix } from './request.js';

const digits = 9;
const headEnd = '\r\n\r\n';
const keyOf = (number) => keyPrefix + String(number).padStart(digits, '0');
const base64 = (text) => Buffer.from(text).toString('base64');

/** The method, the path and the body of a request for a key. */
const works = {
  put: (key, value) => ['POST', '/v3/kv/put', `{"key":"${base64(key)}","value":"${base64(value)}"}`],
  get: (key) => ['POST', '/v3/kv/range', `{"key":"${base64(key)}"}`],
  'v2-put': (key, value) => ['PUT', `/v2/keys${key}`, `value=${value}`],
  'v2-get': (key) => ['GET', `/v2/keys${key}`, ''],
  'v2-quorum-get': (key) => ['GET', `/v2/keys${key}?quorum=true`, ''],
};
/** The end of a chunked response. */
const lastChunk = `0${headEnd}`;
/** All connections are read into this memory, because a chunk is used up before the next one arrives. */
const input = Buffer.alloc(65_536);

class Client {
  #load;
  #socket;
  #response = '';
  #beganMs = 0;

  constructor(load) {
    this.#load = load;
    const [, host, port] = /^(.+):(\d+)$/.exec(load.flags.endpoint);
    const onread = { buffer: input, callback: (length) => this.#read(input.toString('latin1', 0, length)) };
    this.#socket = connect({ host, port: Number(port), noDelay: true, onread }, () => this.#ask());
    this.#socket.on('error', () => load.errors++);
  }

  #ask() {
    this.#beganMs = performance.now();
    this.#response = '';
    this.#socket.write(this.#load.request(), 'latin1');
  }

  #read(text) {
    const response = this.#response + text;
    this.#response = response;
    if (!isWhole(response)) return;
    const load = this.#load;
    if (!/^HTTP\/1\.1 20[01] /.test(response)) load.errors++;
    if (load.counting) load.latencies.add((performance.now() - this.#beganMs) * 1000);
    if (load.isOver) this.#socket.destroy();
    else this.#ask();
  }
}

const typeOf = (body) => (body.startsWith('{') ? 'application/json' : 'application/x-www-form-urlencoded');

function isWhole(response) {
  const end = response.indexOf(headEnd);
  if (end < 0) return false;
  const [, length] = /\r\ncontent-length: (\d+)/i.exec(response) ?? [];
  if (length === undefined) return response.endsWith(lastChunk);
  return response.length >= end + headEnd.length + Number(length);
}

class Load {
  flags;
  latencies = new Latencies();
  counting = false;
  isOver = false;
  errors = 0;
  #random = new Random(1);
  #work;
  #value;

  constructor(flags) {
    this.flags = flags;
    this.#work = works[flags.work];
    if (this.#work === undefined) throw new Error(`not a work for this generator: ${flags.work}`);
    this.#value = 'x'.repeat(flags['value-bytes']);
  }

  request() {
    const [method, path, body] = this.#work(keyOf(this.#random.below(this.flags.keys)), this.#value);
    const head = `${method} ${path} HTTP/1.1\r\nHost: ${this.flags.endpoint}`;
    if (body === '') return head + headEnd;
    return `${head}\r\nContent-Type: ${typeOf(body)}\r\nContent-Length: ${body.length}${headEnd}${body}`;
  }
}

/** The v2 API has keys of its own, and reading one that is missing is an error. */
async function fillV2(flags) {
  const body = new URLSearchParams({ value: 'x'.repeat(flags['value-bytes']) });
  for (let i = 0; i < flags.keys; i++)
    await (await fetch(`http://${flags.endpoint}/v2/keys${keyOf(i)}`, { method: 'PUT', body })).arrayBuffer();
}

const flags = readFlags(process.argv.slice(2));
if (/^v2-.*get$/.test(flags.work)) await fillV2(flags);
const load = new Load(flags);
for (let i = 0; i < flags.clients; i++) new Client(load);
await sleep(flags.warmup * 1000);
const [beganMs, serverSeconds, own] = [performance.now(), cpuSeconds(flags.pid), process.cpuUsage()];
load.counting = true;
await sleep(flags.seconds * 1000);
load.counting = false;
load.isOver = true;
const seconds = (performance.now() - beganMs) / 1000;
const { latencies, errors } = load;
const { user, system } = process.cpuUsage(own);
const operations = latencies.count;
const perOperation = (micros) => micros / Math.max(operations, 1);
console.log(
  JSON.stringify({
    work: flags.work,
    operations,
    seconds,
    rate: operations / seconds,
    p50Ms: latencies.atMicros(0.5) / 1000,
    p99Ms: latencies.atMicros(0.99) / 1000,
    maxMs: latencies.maxMicros / 1000,
    serverCpuMicrosPerOperation: perOperation((cpuSeconds(flags.pid) - serverSeconds) * 1e6),
    clientCpuMicrosPerOperation: perOperation(user + system),
    serverRssMiB: residentMiB(flags.pid),
    errors,
  }),
);
