/** Lets the client library python-etcd use both servers, and compares what its calls return. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { root } from '../../harness/programs.js';

const here = join(root, 'tests', 'differential', 'v2', 'python');
const patienceMs = 1_200_000;

/** Installs the library in the folder `work`. Calls `judge` with the name and both results of each call. */
export function tryPython(ports, work, judge) {
  const library = join(work, 'python-etcd');
  const pip = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '--root-user-action=ignore'];
  run([...pip, '--target', library, '-r', join(here, 'requirements.txt')]);
  const [etcd, quorate] = ports.map((port) =>
    run([join(here, 'tour.py'), `127.0.0.1:${port}`], { PYTHONPATH: library })
      .trimEnd()
      .split('\n'),
  );
  for (const [i, line] of etcd.entries()) judge(line.split(':', 1)[0], line, quorate[i]);
}

function run(args, variables = {}) {
  const env = { ...process.env, PYTHONDONTWRITEBYTECODE: '1', ...variables };
  const { status, stdout, stderr } = spawnSync('python3', args, { encoding: 'utf8', timeout: patienceMs, env });
  if (status !== 0) throw new Error(`python3 ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}
