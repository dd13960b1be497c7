// @ts-check
/** The Kubernetes objects that the benchmark of lists stores. */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubernetesPrograms } from '../../tests/harness/kubernetes/programs.js';
import { outputOf } from '../../tests/harness/processes.js';
import { goProgram, root } from '../../tests/harness/programs.js';

/** Returns the file from which `tests/go/objects` makes its objects. The first call records it, and needs root. */
export async function recordedObjects() {
  const recorded = join(root, 'tmp', 'objects.json');
  if (existsSync(recorded)) return recorded;
  goProgram('etcd');
  const env = { PATH: `${kubernetesPrograms()}:${process.env.PATH}`, TEST_BUILT: 'etcd' };
  const script = join(root, 'bench', 'objects', 'record-objects.js');
  await outputOf(['unshare', '--net', process.execPath, script, recorded], { env });
  return recorded;
}

/** Returns a file with 10,000 different objects, for `tests/go/load -values objects`. */
export async function printedObjects() {
  const printed = join(root, 'tmp', 'objects.txt');
  if (existsSync(printed)) return printed;
  const args = [`-recorded=${await recordedObjects()}`, '-puts=10000', 'print'];
  writeFileSync(printed, execFileSync(goProgram('objects'), args, { maxBuffer: 2 ** 30 }));
  return printed;
}

/** Removes the files in a folder from the page cache, except for pages that are unsynced or mapped. */
export function evict(/** @type {string} */ folder) {
  execFileSync('find', [folder, ...'-type f -exec dd if={} iflag=nocache count=0 status=none ;'.split(' ')]);
}
