/** Four real clients, in Go, JavaScript, Python and as `etcdctl`, use an endpoint one after the other. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';

const here = dirname(fileURLToPath(import.meta.url));

function run(command, args, options = {}) {
  const { status, error } = spawnSync(command, args, { stdio: 'inherit', timeout: 1_200_000, cwd: here, ...options });
  if (error !== undefined || status !== 0)
    throw new Error(`${command} ${args.join(' ')}: ${error?.message ?? `exit code ${status}`}`);
}

/** `endpoint` is `host:port`. Programs are built in the folder `work`. Throws if a client finds a fault. */
export function tour(endpoint, work) {
  const python = join(work, 'venv', 'bin', 'python');
  run(goProgram('clients'), [endpoint]);

  // In a copy, because several suites take the tour at the same time.
  const node = join(work, 'node');
  if (!existsSync(node)) {
    cpSync(join(here, 'node'), node, { recursive: true, filter: (path) => basename(path) !== 'node_modules' });
    run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: node });
  }
  run(process.execPath, ['main.js', `http://${endpoint}`], { cwd: node });

  run('python3', ['-m', 'venv', join(work, 'venv')]);
  run(python, [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--disable-pip-version-check',
    '-r',
    join(here, 'python', 'requirements.txt'),
  ]);
  run(python, [join(here, 'python', 'main.py'), endpoint]);

  run('bash', ['etcdctl.sh'], { env: { ...process.env, ENDPOINT: endpoint } });
}
