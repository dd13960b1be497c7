/**
 * `node tests/differential/utl/run.js`: runs the same command lines with etcdutl and quorateutl, and compares what they print. Then a
 * Go etcd's data directory is adopted, served, exported, and served by Go again, without losing anything. `move.js` does
 * the latter with a million keys.
 */
import { deepEqual, match } from 'node:assert/strict';
import { fork, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rewriteDatabase } from '../../../dist/disk/offline/rewritten-database.js';
import { goProgram, root } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { commandLines, linesWithExtraArgument } from './command-lines.js';
import { DataDirectories } from './directories.js';

const work = tempDir(processScope);
const etcdutl = goProgram('etcdutl');

/** Commands that only quorateutl has. */
const ownCommands = /^ {2}(adopt|backup|export|revert|save|verify|wal) .*\n/gm;
const ownFlag = /^ +(--without-auth|--skip-hash-check +Describe) .*\n/gm;

/** What a person reads, without the program's name. */
const plain = (text) =>
  text
    .replaceAll('quorateutl', 'etcdutl')
    .replaceAll('An administrative command line tool for quorate.', 'An administrative command line tool for etcd3.')
    .replace(/(--initial-memory-map-size uint).*/g, '$1')
    .replace(/(--bump-revision uint|--mark-compacted) .*/g, '$1')
    .replace(/^The revision is raised by .*\n/m, '')
    .replace(/--help +help for status/, '--help help for status')
    .replace(ownCommands, '')
    .replace(ownFlag, '');

/** Go logs this for addresses too. */
const resolved = 'resolved URL Host';
/** Lines of the log differ in their places, and Go's database logs how it is opened. */
const logged = /^\d{4}-\d\d-\d\dT\S+\t(\w+)\t(bbolt\t)?.*?\t([^\t]*)(?:\t.*)?$/;

function said(text) {
  const log = [];
  const err = [];
  let isTrace = false;
  for (const line of plain(text).split('\n')) {
    const [, level, ofBolt, message] = logged.exec(line) ?? [];
    // An error is logged with the calls that led to it.
    isTrace = level === 'error' || (isTrace && level === undefined && !line.startsWith('Error:'));
    // A hint follows etcdutl's own text.
    if (level === undefined && !isTrace && !line.startsWith('Hint: ')) err.push(line);
    if (level !== undefined && ofBolt === undefined && message !== resolved) log.push(`${level} ${message}`);
  }
  return { err: err.join('\n'), log };
}

function theirs(argv, cwd) {
  const { status, stdout, stderr } = spawnSync(etcdutl, argv, { cwd, encoding: 'utf8', timeout: 300_000 });
  return { status, out: plain(stdout), ...said(stderr) };
}

class Ours {
  #child;

  constructor(cwd) {
    this.#child = fork(join(root, 'tests', 'differential', 'utl', 'ours.js'), { cwd, silent: true });
    this.#child.stderr.pipe(process.stderr);
  }

  run(argv) {
    return new Promise((resolve, reject) => {
      const gone = (code) => reject(new Error(`quorateutl ${argv.join(' ')} ended with ${code}`));
      this.#child.once('exit', gone);
      this.#child.once('message', ({ status, out, err }) => {
        this.#child.off('exit', gone);
        resolve({ status, out: plain(out), ...said(err) });
      });
      this.#child.send(argv);
    });
  }

  stop() {
    this.#child.disconnect();
  }
}

async function compare(directories) {
  const folders = ['etcdutl', 'quorateutl'].map((name) => join(work, `in-${name}`));
  for (const folder of folders) {
    mkdirSync(folder);
    cpSync(directories.small, join(folder, 'go.etcd'), { recursive: true });
    // We refuse to migrate below the cluster's version, so this one has been downgraded.
    const [key, value] = ['clusterVersion', '3.5.0'].map((text) => new TextEncoder().encode(text));
    rewriteDatabase(join(folder, 'go.etcd', 'member', 'snap', 'db'), () => {}, { bucket: 'cluster', key, value });
    for (const name of ['saved.db', 'copy.db']) cpSync(directories.snapshot, join(folder, name));
    writeFileSync(join(folder, 'nothing.txt'), 'no database');
  }
  const ours = new Ours(folders[1]);
  let different = 0;
  for (const line of commandLines) {
    const argv = line.split(' ').filter((word) => word !== '');
    const [expected, found] = [theirs(argv, folders[0]), await ours.run(argv)];
    try {
      deepEqual(found, expected);
    } catch ({ message }) {
      different++;
      console.log(`etcdutl ${line} DIFFERENCE\n${message.split('\n').slice(2).join('\n')}`);
    }
  }
  for (const line of linesWithExtraArgument) {
    const [expected, found] = [theirs(line.split(' '), folders[0]), await ours.run(line.split(' '))];
    deepEqual([expected.status, found.status, found.out], [0, 1, ''], line);
    match(found.err, line.startsWith('help') ? /^Unknown help topic/ : /^Error: .*arg/);
  }
  ours.stop();
  console.log(`${commandLines.length} command lines, ${different} of them with another result`);
  return different;
}

const directories = await DataDirectories.make(work);
const wrong = await compare(directories);
await directories.moveThereAndBack(100_000);
process.exit(wrong === 0 ? 0 : 1);
