// Proves: the table of releases is read whole or not at all, and agrees with the changelog and with `quorateutl rollback`.
// The suite `formats` compares it with git's history.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { releaseWithFormat } from '../../dist/cli/utl/rollback-command.js';
import { dataFormat } from '../../dist/disk/data-dir/data-format.js';
import { lastOfEachFormat, parseReleases, readReleases } from './releases.js';

const releases = readReleases();
const head = '| release | date | commit | data format | backup format | more |\n| - | - | - | - | - | - |\n';

test('the table is found among others, and the oldest release comes first', () => {
  const rows = '| 0.2.0 | 2026-02-01 | bbbbbbb | 3 | 1 | x |\n| 0.1.0 | 2026-01-01 | aaaaaaa | 2 | none | |\n';
  const page = `| a | b |\n| - | - |\n| 1 | 2 |\n\n${head}${rows}\nText.\n`;
  for (const text of [page, page.replaceAll('\n', '\r\n')]) {
    deepEqual(parseReleases(text), [
      { version: '0.1.0', date: '2026-01-01', commit: 'aaaaaaa', dataFormat: 2, backupFormat: undefined },
      { version: '0.2.0', date: '2026-02-01', commit: 'bbbbbbb', dataFormat: 3, backupFormat: 1 },
    ]);
  }
});

test('a missing table and an incomplete row are errors', () => {
  throws(() => parseReleases(head.replace('commit', 'hash')), /no table of releases/);
  throws(() => parseReleases(`${head}| 0.2.0 | 2026-02-01 | | 3 | 1 | |\n`), /cannot read this row/);
});

test("the table has every version of the changelog, except that this source's own may be missing", () => {
  const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  // A commit cannot contain its own hash, so a release gets its row afterwards.
  const own = JSON.parse(read('package.json')).version;
  const logged = [...read('CHANGELOG.md').matchAll(/^## (\d[\d.]*)/gm)].map(([, version]) => version);
  deepEqual(new Set([own, ...releases.map(({ version }) => version)]), new Set([own, ...logged]));
});

test('rollback names the newest release of each older format, with its commit if the version is ambiguous', () => {
  for (let format = 2; format < dataFormat; format++) {
    const release = releases.findLast((each) => each.dataFormat === format);
    ok(release, `no release has format ${format}`);
    const isAmbiguous = releases.some((each) => each !== release && each.version === release.version);
    equal(releaseWithFormat[format], `${release.version}${isAmbiguous ? ` at commit ${release.commit}` : ''}`);
  }
});

test('the release check upgrades from the last release, and from the last one of each older format', () => {
  const releases = [1, 2, 2, 3, 4, 4, 4].map((format, i) => ({ version: `0.${i}.0`, dataFormat: format }));
  deepEqual(
    lastOfEachFormat(releases).map(({ version }) => version),
    ['0.0.0', '0.2.0', '0.3.0', '0.6.0'],
  );
});
