// Proves: a power failure after any call of a migration, a conversion, a revert or a salvage loses nothing. A
// program that accepts what is left finds all data, the work can be repeated, and work that has ended is durable.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { Random } from '../../base/random.js';
import { base64, call, fillDirectory, shortenSegments } from '../../cli/fixtures/filled-directory.js';
import { parseVersion } from '../../cluster/version.js';
import { segmentBytes as fullSegmentBytes } from '../../formats/wal/format.js';
import { startMember } from '../../host/embed.js';
import { appliedKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import { checkFormat, oldLockOf } from '../data-dir/data-format.js';
import { hasGoDatabase } from '../data-dir/go-data-dir.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { rejectUnfinished } from '../data-dir/new-directory.js';
import { diskStorage } from '../disk-storage.js';
import { unpackDirectory } from '../fixtures/frozen-data.js';
import { failPowerAtEachCall, filesIn, type PowerFailures } from '../fixtures/power-failures.js';
import { nodeIo } from '../node-io.js';
import { catalogIn, lmdbCatalogIn } from '../values/catalog-entries.js';
import { readCatalog } from '../values/stopped-catalog.js';
import { valueFileName } from '../values/value-file.js';
import { etcdOriginalDir } from './conversion.js';
import { adopt, exportDirectory } from './converted-directory.js';
import { rescue } from './rescue.js';
import { exportAndMoveAside, finishRevert, nextRevertStep, revertStateOf } from './revert.js';
import { openStoppedValues } from './scratch-values.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-power-'));
const [ours, ofEtcd, root] = ['ours', 'etcd', 'root'].map((name) => join(home, name)) as [string, string, string];
const dataDir = join(root, 'data');
const segmentBytes = 64 << 10;
const common = { walDir: '', progress() {}, segmentBytes };

before(async () => {
  await fillDirectory(ours, 2000);
  await putAlikeValues(ours);
  const values = openStoppedValues(ours);
  await new Promise((resolve) => values.defragment(resolve));
  await values.close();
  ok(hasCompressedFile(ours));
  await exportDirectory({ ...common, from: ours, to: ofEtcd });
  // An exported log is too short to fill several segments.
  cpSync(join(ours, 'member', 'wal'), join(ofEtcd, 'member', 'wal'), { recursive: true });
  for (const dir of [ours, ofEtcd]) await shortenSegments(dir, segmentBytes);
});
after(() => rmSync(home, { recursive: true }));

/** Only a dictionary makes these shrink. */
async function putAlikeValues(dir: string): Promise<void> {
  await using member = await startMember({ dir });
  const value = Buffer.from(new Random(1).bytes(1500)).toString('base64');
  for (let i = 0; i < 120; i++) await call(member.clientUrl, 'kv/put', { key: base64(`/alike/${i}`), value });
}

const hasCompressedFile = (dir: string) =>
  readCatalog(valuesFolderOf(dir)).some(({ index }) => index.dictionaryBytes > 0);

function stage(from: string): void {
  rmSync(root, { recursive: true, force: true });
  cpSync(from, dataDir, { recursive: true });
}

/** Opens the storage as a member does, and returns a summary of all that it holds. */
async function start(dir = dataDir): Promise<string> {
  const io = { ...nodeIo, scaled: (bytes: number) => (bytes === fullSegmentBytes ? segmentBytes : bytes) };
  const settings = { io, dir, walDir: '', unsafeNoFsync: false, walsMax: 0, snapshotsMax: 5, reserveBytes: -1 };
  const storage = await diskStorage({ ...settings, log: silentLogger, counters: new DiskCounters() }, () => {
    throw new Error('the member would begin anew');
  });
  try {
    const { values } = storage;
    const hash = createHash('sha256');
    values.scan(0, 0, Number.POSITIVE_INFINITY, (main, sub, _, value) => !!hash.update(`${main}/${sub}`).update(value));
    for (const bucket of [buckets.lease, buckets.members, buckets.authUsers, buckets.authRoles])
      values.scanRecords(bucket, (key, value) => !!hash.update(key).update(value));
    const { snapshot, entries } = storage.takeRecovered();
    return `${readRecordedNumber(values, appliedKey)} of ${entries.at(-1)?.index ?? snapshot.index}: ${hash.digest('hex')}`;
  } finally {
    await storage.close(undefined);
  }
}

async function contentOf(dir: string): Promise<string> {
  stage(dir);
  return start();
}

/** Release 0.2.0 goes by the file `format`, and earlier ones stop only at the folder `lock`. */
function isAcceptedBy(format: 2 | 3): boolean {
  if (format === 3) return (checkFormat(dataDir) ?? 0) <= 3;
  return statSync(oldLockOf(dataDir), { throwIfNoEntry: false })?.isDirectory() !== true;
}

/** A release that starts must find its own kind of files, and no newer catalog that would later hide its writes. */
function checkOlderReleases(): void {
  if (!isAcceptedBy(2) && !isAcceptedBy(3)) return;
  equal(catalogIn(valuesFolderOf(dataDir)), lmdbCatalogIn(valuesFolderOf(dataDir)));
  ok(!hasCompressedFile(dataDir));
}

type Scenario = () => Promise<Omit<PowerFailures, 'root'>>;

const migration =
  (format: 2 | 3): Scenario =>
  async () => {
    const old = mkdtempSync(join(home, 'old-'));
    unpackDirectory(format, old);
    await shortenSegments(old, segmentBytes);
    const content = await contentOf(old);
    stage(old);
    return {
      work: start,
      async check({ isAfterEnd }) {
        checkOlderReleases();
        ok(!isAfterEnd || !(isAcceptedBy(2) || isAcceptedBy(3)), 'older releases are kept out');
        equal(await start(), content);
      },
    };
  };

const missing = (wanted: readonly string[], found: readonly string[]) => wanted.filter((line) => !found.includes(line));

const conversion: Scenario = async () => {
  const content = await contentOf(ofEtcd);
  const needed = filesIn(ofEtcd).filter((line) => /\/db |\.snap |\.wal /.test(line));
  const kept = filesIn(etcdOriginalDir(dataDir));
  stage(ofEtcd);
  return {
    work: start,
    async check({ isAfterEnd }) {
      if (hasGoDatabase(dataDir)) deepEqual(missing(needed, filesIn(dataDir)), [], 'etcd can still start');
      else deepEqual(missing(kept, filesIn(etcdOriginalDir(dataDir))), [], "etcd's files are kept");
      ok(!isAfterEnd || !hasGoDatabase(dataDir), 'etcd is kept out');
      equal(await start(), content);
    },
  };
};

const adoption: Scenario = async () => {
  const content = await contentOf(ofEtcd);
  stage(ofEtcd);
  const to = join(root, 'new');
  const work = () => adopt({ ...common, from: dataDir, to });
  return {
    work,
    async check({ isAfterEnd }) {
      deepEqual(filesIn(dataDir), filesIn(ofEtcd));
      const isThere = existsSync(join(to, 'member'));
      ok(isThere || !isAfterEnd, 'the new directory is durable');
      if (!isThere) await work();
      equal(await start(to), content);
    },
  };
};

const revert: Scenario = async () => {
  const content = await contentOf(ours);
  const etcd = parseVersion('3.7.0');
  ok(etcd);
  const next = () => nextRevertStep(revertStateOf(dataDir));
  const work = async () => {
    const step = next();
    if (step === 'export') await exportAndMoveAside(dataDir, etcd, common.progress);
    if (step !== 'none') finishRevert(dataDir);
  };
  return {
    work,
    async check({ isAfterEnd, reset }) {
      ok(typeof next() === 'string', 'it can go on');
      ok(!isAfterEnd || next() === 'none', "etcd's files are durable");
      if (next() === 'finish') throws(() => rejectUnfinished(dataDir), /interrupted/);
      else equal(await start(), content);
      reset();
      await work();
      ok(hasGoDatabase(dataDir), 'the repeated run is complete');
      equal(await start(), content);
    },
  };
};

/** The log lacks its beginning, so the damaged values have to be read. */
const salvage: Scenario = async () => {
  stage(ours);
  const [log, folder] = [join(dataDir, 'member', 'wal'), valuesFolderOf(dataDir)];
  rmSync(join(log, readdirSync(log).sort()[0] ?? ''));
  const [{ number = 0, length = 0 } = {}] = readCatalog(folder);
  const path = join(folder, valueFileName(number));
  writeFileSync(
    path,
    readFileSync(path).map((byte, at) => (at === length - 1 ? ~byte : byte)),
  );
  mkdirSync(join(root, 'saved'));
  const file = join(root, 'saved', 'snapshot.db');
  const work = () => rescue({ ...common, dataDir, file, despiteDamage: true });
  const damaged = filesIn(dataDir);
  ok((await work()).lost.some((part) => part.endsWith(path)));
  const saved = readFileSync(file);
  rmSync(file);
  return {
    work,
    async check({ isAfterEnd }) {
      deepEqual(filesIn(dataDir), damaged);
      ok(existsSync(file) || !isAfterEnd, 'the snapshot is durable');
      if (!existsSync(file)) await work();
      ok(readFileSync(file).equals(saved), 'the snapshot is complete');
    },
  };
};

/** Each with a sync that it must not lack. */
const scenarios: Readonly<Record<string, [Scenario, RegExp]>> = {
  'the migration from format 2': [migration(2), /^sync .*\/catalog\.tmp$/],
  'the migration from format 3': [migration(3), /^sync .*\/member$/],
  "the conversion of etcd's directory": [conversion, /^sync .*\/values\.new$/],
  "the adoption of etcd's directory": [adoption, /^sync .*\.wal$/],
  'the way back to etcd in place': [revert, /^sync .*\/output\.part$/],
  'a salvage': [salvage, /^sync .*\.part$/],
};

for (const [name, [scenario, without]] of Object.entries(scenarios)) {
  test(`the power fails at each call of ${name}`, async (t: TestContext) => {
    const { steps, states } = await failPowerAtEachCall({ root, ...(await scenario()) });
    t.diagnostic(`${steps} steps, ${states} states`);
    ok(states > 10);
  });

  test(`a missing sync is found in ${name}`, async () => {
    await rejects(failPowerAtEachCall({ root, ...(await scenario()), without }), /after a power failure/);
  });
}
