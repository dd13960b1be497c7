// @ts-check
/**
 * Gives one member a wall clock of its own, which is as many seconds ahead as a file says. Node gets it from
 * libfaketime. Go does not ask the C library for the time, so etcd is built with a `time.Now` that follows the file.
 */
import { ok } from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pageOf } from '../../harness/page.js';
import { outputOf } from '../../harness/processes.js';
import { go, root } from '../../harness/programs.js';

/** @import { Member } from '../../harness/member.js' */

const folder = join(root, 'tmp', 'go', 'own-clock');
const etcd = join(folder, 'etcd');

const follower = `
var aheadSeconds int64

func init() {
	path, _ := syscall.Getenv("FAKETIME_TIMESTAMP_FILE")
	go func() {
		for ; ; Sleep(100 * Millisecond) {
			text, _ := readFile(path)
			seconds, _ := atoi(text)
			aheadSeconds = int64(seconds)
		}
	}()
}
`;

export function buildEtcdWithOwnClock() {
  const original = join(go('env', 'GOROOT').trim(), 'src', 'time', 'time.go');
  const source = readFileSync(original, 'utf8');
  const changed = source.replace(/^func Now\(\) Time \{\n\tsec, .*\n/m, '$&\tsec += aheadSeconds\n');
  ok(changed !== source, `time.Now has changed in ${original}`);
  const [replacement, overlay] = [join(folder, 'time.go'), join(folder, 'overlay.json')];
  mkdirSync(folder, { recursive: true });
  writeFileSync(replacement, changed.replace(/^package time$/m, '$&\nimport "syscall"') + follower);
  writeFileSync(overlay, JSON.stringify({ Replace: { [original]: replacement } }));
  go('build', `-overlay=${overlay}`, '-o', etcd, 'go.etcd.io/etcd/server/v3');
}

/** @param {Member} member It has not started yet. */
export async function ownClock(member) {
  const file = `${member.logFile}.clock`;
  const setAhead = (/** @type {number} */ seconds) => {
    writeFileSync(`${file}.new`, `+${seconds}`);
    renameSync(`${file}.new`, file);
  };
  setAhead(0);
  member.env.FAKETIME_TIMESTAMP_FILE = file;
  if (member.program === 'etcd') member.wrap = ([, ...flags]) => [etcd, ...flags];
  else {
    member.env.LD_PRELOAD = (await outputOf(['faketime', '-m', '-f', '+0', 'printenv', 'LD_PRELOAD'])).trim();
    member.env.FAKETIME_CACHE_DURATION = '1';
    member.env.FAKETIME_DONT_FAKE_MONOTONIC = '1';
    member.env.FAKETIME_FORCE_MONOTONIC_FIX = '0';
  }
  return {
    setAhead,
    /** Asks the member, as its peers do. */
    async secondsAhead() {
      const { Now } = JSON.parse(await pageOf(member.peerPort, '/raft/probing', 5000));
      return (Date.parse(Now) - Date.now()) / 1000;
    },
  };
}
