/**
 * Stores V8's compiled code next to the bundles, where `src/cli/bundle.ts` loads it.
 *
 * It first runs each program, including a member with some requests, so that the stored code covers a start and the
 * first requests.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import v8 from 'node:v8';
import { compiledCodePath, openBundle } from '../dist/cli/bundle.js';
import { connect } from '../dist/client/index.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-build-'));
const log = join(dir, 'log');
const any = 'http://127.0.0.1:0';
const urls = ['listen-client-urls', 'advertise-client-urls', 'listen-peer-urls', 'initial-advertise-peer-urls'];
const flags = [`--data-dir=${join(dir, 'data')}`, `--log-outputs=${log}`, ...urls.map((name) => `--${name}=${any}`)];

// V8 accepts compiled code only under the flags that it was stored with, so the server must not change them here.
v8.setFlagsFromString = () => {};

const bundles = new Map(process.argv.slice(2).map((name) => [name, openBundle(name)]));
const part = (name) => bundles.get(name).run();
const { readOptions } = part('read-options');
void part('server').serve(readOptions(['quorate', ...flags, `--initial-cluster=default=${any}`]));
part('quorateutl');
const address = await clientAddress();
await someRequests(address);
await someCommands(part('quoratectl'), address);
await part('quoratectl-v2').run([`--endpoints=${address}`, 'ls'], { out() {}, err() {} });

for (const [name, { script }] of bundles) writeFileSync(compiledCodePath(name), script.createCachedData());
// On Windows, the caller deletes it, because the member has its files open.
if (process.platform !== 'win32') rmSync(dir, { recursive: true, force: true });
process.exit(0);

async function clientAddress() {
  for (;;) {
    const found = /"msg":"serving client traffic[^}]*"address":"([^"]+)"/.exec(readFileSync(log, 'utf8'));
    if (found) return found[1];
    await setTimeout(20);
  }
}

async function someRequests(address) {
  const etcd = connect(address);
  for (let i = 0; i < 200; i++) {
    const key = `key-${i}`;
    await etcd.put(key, key);
    await etcd.get(key);
    if (i % 10 === 0) await etcd.delete(key);
  }
}

async function someCommands({ run }, address) {
  const commands = [
    ['put', 'a', 'b'],
    ['get', 'a'],
  ];
  for (const words of commands) await run([...words, `--endpoints=${address}`], { out() {}, err() {} });
}
