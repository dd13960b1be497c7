// Proves: `verify` finds damage of every kind in every kind of file, changes nothing, and calls no healthy directory
// damaged, also after `kill -9`.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Random } from '../../base/random.js';
import { verify } from '../../disk/offline/verify/verify.js';
import { fillDirectory, recordedSnapshot, shortenSegments } from '../fixtures/filled-directory.js';
import { serveAndKill } from '../fixtures/killed-member.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-verify-'));
const dir = join(home, 'member.etcd');
const segmentBytes = 200_000;
const reportOf = (dataDir: string) => verify({ dataDir, walDir: '', progress() {}, segmentBytes });

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/lock$|\.tmp$|^(pid|format|no-quota|README)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();

function checkFlip(path: string, bytes: Buffer, random: Random): void {
  const written = path.endsWith('.wal') ? bytes.findLastIndex((byte) => byte !== 0) + 1 : bytes.length;
  const at = random.below(written);
  const changed = Buffer.from(bytes);
  changed[at] = (changed[at] as number) ^ (1 << random.below(8));
  writeFileSync(path, changed);
  const { findings } = reportOf(dir);
  deepEqual(readFileSync(path), changed, 'nothing is changed by the check');
  ok(
    findings.some((finding) => path.startsWith(finding.path)),
    `${path}: a change of byte ${at} is not found`,
  );
}

after(() => rmSync(home, { recursive: true }));
before(async () => {
  await fillDirectory(dir);
  cpSync(dir, join(home, 'whole.etcd'), { recursive: true });
  // The stop can come between a snapshot's file and its record in the log. Nothing would miss such a file.
  const recorded = recordedSnapshot(dir);
  for (const path of filesIn(dir)) if (Number(`0x${/-(\w{16})\.snap$/.exec(path)?.[1]}`) > recorded) rmSync(path);
  await shortenSegments(dir, segmentBytes);
  // The disk reserve holds no data, and exists only if the member ran long enough to create it.
  rmSync(join(dir, 'member', 'reserve'), { recursive: true, force: true });
});

test('a healthy directory has no damage', () => {
  const { findings, lastEntry, values } = reportOf(dir);
  deepEqual(findings, []);
  equal(values?.applied, lastEntry);
  ok(filesIn(join(dir, 'member', 'wal')).length > 2);
});

test('every flipped bit is found in what a member reads', () => {
  const random = new Random(7);
  let found = 0;
  for (const path of filesIn(dir)) {
    const bytes = readFileSync(path);
    const wanted = found + (path.endsWith('catalog') ? 40 : 12);
    for (; found < wanted; found++) checkFlip(path, bytes, random);
    writeFileSync(path, bytes);
  }
  ok(found > 100);
});

test('every file that is cut or missing is found', () => {
  const random = new Random(8);
  // A member removes its oldest files itself. The newest snapshot and the log after it have to be there.
  const filesWith = (end: string) => filesIn(dir).filter((path) => path.endsWith(end));
  const old = [...filesWith('.snap').slice(0, -1), ...filesWith('.wal').slice(0, 1)];
  for (const path of filesIn(dir)) {
    const bytes = readFileSync(path);
    for (let i = 0; i < 3; i++) {
      const length = random.below(bytes.length);
      truncateSync(path, length);
      ok(reportOf(dir).findings.length > 0, `${path}, cut at ${length} of ${bytes.length}`);
      writeFileSync(path, bytes);
    }
    renameSync(path, join(home, 'away'));
    const { findings } = reportOf(dir);
    // A start without the index builds it from the values.
    if (path.endsWith('index')) deepEqual(findings, []);
    else if (!old.includes(path)) ok(findings.length > 0, `${path} is missing`);
    renameSync(join(home, 'away'), path);
  }
  deepEqual(reportOf(dir).findings, []);
});

test('damage is named, with what to do', async () => {
  const intact = join(home, 'whole.etcd');
  equal((await runUtility('verify', '--data-dir', intact)).code, 0);
  const path = join(intact, 'member', 'snap', 'values', '0000000000000001.values');
  const bytes = readFileSync(path);
  bytes.fill(0, 20_000, 20_100);
  writeFileSync(path, bytes);
  const { code, out } = await runUtility('verify', '--data-dir', intact);
  equal(code, 1);
  match(out, /\nDAMAGED .*0001\.values: bytes \d+ to \d+ are damaged\n1 problem found\n\nWhat to do:\n- In a cluster/);
  const { findings } = JSON.parse((await runUtility('verify', '--data-dir', intact, '-w', 'json')).out);
  equal(findings.length, 1);
  match((await runUtility('verify', '--data-dir', join(home, 'none'))).err, /none is not a data directory/);
});

test('no directory is damaged after kill -9', async () => {
  const killed = join(home, 'killed.etcd');
  for (let life = 0; life < 3; life++) {
    await serveAndKill(killed, 4);
    const { findings } = verify({ dataDir: killed, walDir: '', progress() {} });
    deepEqual(
      findings.filter(({ severity }) => severity === 'damage'),
      [],
    );
  }
});

test('the advice says when a rescue depends on the whole log', async () => {
  const copy = join(home, 'no-catalog.etcd');
  cpSync(dir, copy, { recursive: true });
  const adviceWithout = async (end: string) => {
    for (const path of filesIn(copy)) if (path.endsWith(end)) rmSync(path);
    return (await runUtility('verify', '--data-dir', copy)).out;
  };
  const condition = /If the catalog cannot be read, that works only while the log still begins at its first entry/;
  const withCatalog = await adviceWithout('.values');
  match(withCatalog, /--despite-damage/);
  ok(!condition.test(withCatalog), withCatalog);
  match(await adviceWithout('catalog'), condition);
});

test('suggested commands quote the data directory and keep --wal-dir', async () => {
  const copy = join(home, 'my $data');
  cpSync(dir, copy, { recursive: true });
  for (const path of filesIn(copy)) if (path.endsWith('.values')) rmSync(path);
  const walDir = join(copy, 'member', 'wal');
  for (const command of [['verify'], ['snapshot', 'save', join(home, 'quoted.db')]]) {
    const { out, err } = await runUtility(...command, '--data-dir', copy, '--wal-dir', walDir);
    ok((out + err).includes(`--data-dir='${copy}' --wal-dir='${walDir}'`), out + err);
  }
});
