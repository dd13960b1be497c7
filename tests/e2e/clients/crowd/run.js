/**
 * `node tests/e2e/clients/crowd/run.js [NAME...]`: real client libraries in four languages, and nghttp2, each with a
 * thousand concurrent calls on one connection.
 *
 * The libraries are built first, which takes minutes. That is why this is not a suite of the full tier, where
 * `tests/e2e/limits/floods/honest.js` sends the same frames. Libraries that cannot be built on this machine are skipped and
 * reported. `--endpoint HOST:PORT` tests a server that already runs, such as a Go etcd.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { startMember } from '../../../harness/member.js';
import { goProgram } from '../../../harness/programs.js';
import { processScope } from '../../../harness/scope.js';

const callsAtOnce = '1000';
const rounds = '10';

const here = dirname(fileURLToPath(import.meta.url));
const bin = join(here, 'bin');
mkdirSync(bin, { recursive: true });

/** PutRequest{key: "a", value: "b"} as a gRPC message. */
const message = Buffer.from('\0\0\0\0\x06\x0a\x01a\x12\x01b');

/**
 * `needs` lists programs that must be installed. `build` builds the client. `command` returns the command, to which the
 * endpoint, the number of concurrent calls and the number of rounds are appended.
 */
const libraries = {
  'clientv3 (grpc-go)': {
    needs: ['go'],
    build: () => goProgram('clients/crowd'),
    command: () => [goProgram('clients/crowd')],
  },
  'etcd-client (tonic, hyper)': {
    needs: ['cargo', 'protoc'],
    build: () => run('cargo', ['build', '--quiet', '--target-dir', join(bin, 'cargo')], { cwd: join(here, 'rust') }),
    command: () => [join(bin, 'cargo', 'debug', 'crowd')],
  },
  'jetcd (Vert.x, grpc-java, Netty)': {
    needs: ['mvn', 'java'],
    build: () => run('mvn', ['-q', '-B', 'compile', 'dependency:build-classpath'], { cwd: join(here, 'java') }),
    command: () => ['java', '-cp', `${join(bin, 'java')}:${readFileSync(join(bin, 'classpath'), 'utf8')}`, 'Crowd'],
    scheme: 'http://',
  },
  'grpcio (C core)': {
    needs: ['python3'],
    build: () =>
      run('python3', ['-m', 'venv', join(bin, 'venv')]) &&
      run(join(bin, 'venv', 'bin', 'pip'), ['install', '--quiet', '--disable-pip-version-check', 'grpcio==1.86.1']),
    command: () => [join(bin, 'venv', 'bin', 'python'), join(here, 'crowd.py')],
  },
  'h2load (nghttp2)': {
    needs: ['h2load'],
    build() {
      writeFileSync(join(bin, 'message'), message);
      return true;
    },
    command: () => ['bash', join(here, 'h2load.sh'), join(bin, 'message')],
  },
};

const { values: options, positionals: wanted } = parseArgs({
  options: { endpoint: { type: 'string' } },
  allowPositionals: true,
});
const server =
  options.endpoint === undefined ? await startMember(processScope, { flags: ['--log-level=error'] }) : undefined;
const endpoint = options.endpoint ?? server.endpoint;
const counts = { passed: 0, failed: 0, skipped: 0 };
for (const [name, library] of Object.entries(libraries)) {
  if (wanted.length > 0 && !wanted.some((word) => name.includes(word))) continue;
  const outcome = await outcomeOf(library);
  counts[outcome.split(':')[0]]++;
  console.log(`${name}: ${outcome}`);
}
await server?.stop();
console.log(`crowds: ${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
process.exit(counts.failed === 0 ? 0 : 1);

function outcomeOf({ needs, build, command, scheme = '' }) {
  const missing = needs.filter((program) => spawnSync(program, ['--version'], { stdio: 'ignore' }).error !== undefined);
  if (missing.length > 0) return `skipped: ${missing.join(' and ')} not installed`;
  if (!build()) return 'failed: could not be built';
  const [program, ...args] = command();
  return run(program, [...args, `${scheme}${endpoint}`, callsAtOnce, rounds]) ? 'passed' : 'failed';
}

function run(program, args, where = {}) {
  return spawnSync(program, args, { stdio: 'inherit', timeout: 1_800_000, ...where }).status === 0;
}
