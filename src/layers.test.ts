// Proves: imports only go downwards through the layers, clients include no server code, and the core uses no clock,
// randomness, promise or node:* module.
import { deepEqual } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

/** From the bottom up. A folder may import itself and the folders before it. */
const layers = [
  'base',
  'gen',
  'wire',
  'formats',
  'diagnosis',
  'kubernetes',
  'raft',
  'mvcc',
  'quotas',
  'lease',
  'auth',
  'cluster',
  'v2',
  'apply',
  'member',
  'repair',
  'rpc',
  'http',
  'server',
  'disk',
  'net',
  'client',
  'recipes',
  'proxy',
  'backup',
  'host',
  'sim',
  'testing',
  'cli',
];
/** The folders of `member/`, from the bottom up. The files directly in `member/` come last. */
const memberLayers = [
  'config',
  'ports',
  'records',
  'log',
  'state',
  'resources',
  'proposals',
  'reads',
  'time',
  'history',
  'applying',
  'snapshot',
  'peers',
  'local',
  'leadership',
  'leases',
  'membership',
  'root',
];
/** The folders of `repair/`, from the bottom up. `root` stands for the files directly in it. */
const repairLayers = ['damage', 'lifecycle', 'history', 'rebuild', 'root', 'hashes'];
/** The folders of `cli/`, from the bottom up. The files directly in it are what the programs share. */
const cliLayers = [
  'root',
  'ctl',
  'ctl-v2',
  'utl',
  'server',
  'migrate',
  'reconcile',
  'discovery',
  'tcp-gateway',
  'grpc-proxy',
  'dev',
  'launcher',
];
/** These only put programs and commands together, so they import from above. */
const assemblers = new Set(['cli/programs.ts', 'cli/ctl/quoratectl.ts']);
const outside = new Set(['disk', 'net', 'client', 'recipes', 'proxy', 'backup', 'host', 'testing', 'cli']);

/** What decides about backups follows the rules of the core. */
const pureBackup = /^backup\/(uploader\/|coverage|member\/timeline|restore\/cluster-choice)/;

/** Patterns that the core must not contain, and the text that reports each. */
const banned: readonly [RegExp, string][] = [
  [/from 'node:|import\('node:/, 'imports node:*'],
  [/\basync\b(?!-)|\bawait\b|\bnew Promise\b|\bPromise\./, 'waits'],
  [/\bDate\.|\bnew Date\b|\bperformance\.|\bTemporal\.Now\b/, 'reads a clock'],
  [/\bMath\.random\b|\bcrypto\./, 'draws at random'],
  [/\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/, 'sets a timer'],
  [/(?<![\w-])process\./, 'touches the process'],
];

const source = join(dirname(dirname(fileURLToPath(import.meta.url))), 'src');
const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => path.replaceAll('\\', '/'));

/** Folders that a client may import. A program that only talks to a server must not include one. */
const ofClients = new Set(['base', 'gen', 'wire', 'net', 'client']);

const layerOf = (path: string) => (path.includes('/') ? (path.split('/')[0] as string) : 'root');

/** Tests, their fixtures and the simulator are not shipped. */
const isForTests = (path: string) => /\.test\.ts$|(^|\/)fixtures\/|^sim\//.test(path);

/** A fixture may use every layer, like a test. The simulator has a place among the layers. */
const hasLayer = (path: string) =>
  layerOf(path) === 'sim' ? !path.endsWith('.test.ts') : layerOf(path) !== 'root' && !isForTests(path);

/** Yields the files that `file` imports, as paths in `src/`. */
function* importsOf(file: string, code: string): Iterable<string> {
  for (const [, target] of code.matchAll(/(?:from|import)\s*\(?'(\.{1,2}\/[^']+)'/g))
    yield normalize(join(dirname(file), target as string)).replaceAll('\\', '/');
}

test('imports go only downwards', () => {
  const upward: string[] = [];
  for (const file of files) {
    const layer = layerOf(file);
    if (!hasLayer(file)) continue;
    if (!layers.includes(layer)) upward.push(`${file}: no such layer`);
    const code = readFileSync(join(source, file), 'utf8');
    for (const target of importsOf(file, code))
      if (layers.indexOf(layerOf(target)) > layers.indexOf(layer)) upward.push(`${file} imports ${target}`);
  }
  deepEqual(upward, []);
});

for (const [layer, folders] of Object.entries({ member: memberLayers, repair: repairLayers, cli: cliLayers }))
  test(`imports go only downwards within ${layer}/ too, also those of types`, () => {
    const upward: string[] = [];
    const rankOf = (path: string) => folders.indexOf(layerOf(path.slice(layer.length + 1)));
    for (const file of files.filter((each) => layerOf(each) === layer && !isForTests(each))) {
      if (assemblers.has(file)) continue;
      if (rankOf(file) < 0) upward.push(`${file}: no such layer`);
      for (const target of importsOf(file, readFileSync(join(source, file), 'utf8')))
        if (layerOf(target) === layer && rankOf(target) > rankOf(file)) upward.push(`${file} imports ${target}`);
    }
    deepEqual(upward, []);
  });

test('shipped code imports nothing that is for tests', () => {
  const found = files
    .filter((file) => !isForTests(file))
    .flatMap((file) =>
      [...importsOf(file, readFileSync(join(source, file), 'utf8'))]
        .filter(isForTests)
        .map((target) => `${file} imports ${target}`),
    );
  deepEqual(found, []);
});

test('only the server sees all parts of a member at once', () => {
  const sees = (file: string) => /\bAssembledMember\b/.test(readFileSync(join(source, file), 'utf8'));
  const others = files.filter((file) => !isForTests(file) && layerOf(file) !== 'server' && sees(file));
  deepEqual(others, []);
});

test('outside local/ and the assembly, a component names what it uses of the local member', () => {
  const reachesThrough = /\b(member|localMember)\??\.(node|loop|inbox)\b|\bloop\.(node|logWriter|peerMessages)\b/;
  const takesWhole = /(?<!Pick<\s*)\b(LocalMember|RaftLoop|Inbox)\b/;
  const found = files
    .filter((file) => !isForTests(file) && !/^(member\/local\/|server\/assembly\.ts)/.test(file))
    .flatMap((file) => {
      const text = readFileSync(join(source, file), 'utf8');
      const code = text.replace(/\/\*[\s\S]*?\*\/|\/\/.*$|^import [^;]*;/gm, '');
      const match = reachesThrough.exec(code) ?? (text.includes('/local/') ? takesWhole.exec(code) : null);
      return match === null ? [] : `${file} uses ${match[0]}`;
    });
  deepEqual(found, []);
});

test('clients import nothing of the server', () => {
  const found: string[] = [];
  const reached = new Set(files.filter((file) => layerOf(file) === 'client' && !isForTests(file)));
  // The set grows while it is iterated.
  for (const file of reached) {
    // Type imports do not exist at run time.
    const code = readFileSync(join(source, file), 'utf8').replace(/^(?:import|export) type [^;]*;/gm, '');
    for (const target of importsOf(file, code)) {
      reached.add(target.replace(/\.js$/, '.ts'));
      if (!ofClients.has(layerOf(target))) found.push(`${file} imports ${target}`);
    }
  }
  deepEqual(found, []);
});

test('recipes use the client as everybody can', () => {
  const found: string[] = [];
  for (const file of files) {
    if (layerOf(file) !== 'recipes' || isForTests(file)) continue;
    for (const target of importsOf(file, readFileSync(join(source, file), 'utf8')))
      if (!['recipes', 'base'].includes(layerOf(target)) && target !== 'client/index.js')
        found.push(`${file} imports ${target}`);
  }
  deepEqual(found, []);
});

test('only the platform module syncs, renames and locks files', () => {
  const found = files.filter((file) => {
    if (file === 'disk/platform.ts' || file.endsWith('.test.ts')) return false;
    const code = readFileSync(join(source, file), 'utf8');
    const imported = /import \{[^}]*\b(fsync|fdatasync|rename)(Sync)?\b[^}]*\} from 'node:fs/;
    const syncsHandle = code.includes("'node:fs/promises'") && /\bfile\.(data)?sync\(\)/.test(code);
    return imported.test(code) || syncsHandle || /constants\.O_D?SYNC|'fs-native-extensions'/.test(code);
  });
  deepEqual(found, []);
});

test('the core never waits and has no access to the outside', () => {
  const found: string[] = [];
  for (const file of files) {
    const layer = layerOf(file);
    if (
      layer === 'root' ||
      layer === 'gen' ||
      (outside.has(layer) && !pureBackup.test(file)) ||
      file.endsWith('.test.ts')
    )
      continue;
    // A digest depends only on its input, and so does the library for patterns.
    if (file === 'base/hashes/digest.ts' || file === 'http/ui-api/re2.ts') continue;
    const code = readFileSync(join(source, file), 'utf8')
      .replace(/\/\*[\s\S]*?\*\//g, '')
      .replace(/\/\/.*$/gm, '')
      .replace(/`(?:[^`\\]|\\.)*`|'(?:[^'\\\n]|\\.)*'/g, (quoted) => (quoted.startsWith("'node:") ? quoted : "''"));
    // The simulator waits for the promises of the code that it runs, and for nothing else.
    if (file === 'sim/schedule.ts') continue;
    // These stand in for Node's timers and sockets.
    if (/^sim\/applications\/(runtime|sockets)\.ts$/.test(file)) continue;
    for (const [pattern, why] of banned)
      if (pattern.test(code) && !(layer === 'sim' && why === 'waits')) found.push(`${file} ${why}`);
  }
  deepEqual(found, []);
});

/** The port's implementation, and what only runs before a member opens its storage, or in other programs. */
const besidePort =
  /^disk\/(offline\/|([\w-]+\/)?(node-io|free-space|platform|spare-descriptors|native-packages|data-dir|data-dir-lock|new-directory|file-owner|quarantine-member|restored-log|snapshot-file|storage)\.ts)/;

test('the storage engine reaches files, clocks and threads only through its port', () => {
  const direct =
    /from 'node:(fs|timers|perf_hooks|worker_threads)|\b(performance|Date|Temporal\.Now|Math\.random|set(Timeout|Interval|Immediate)|queueMicrotask|process)[.(]\w|\b(rename|sync(File|Folder))\w*\b[^;]*from '[./]+platform/;
  const found = files.filter(
    (file) =>
      layerOf(file) === 'disk' &&
      !isForTests(file) &&
      !besidePort.test(file) &&
      direct.test(readFileSync(join(source, file), 'utf8')),
  );
  deepEqual(found, []);
});
