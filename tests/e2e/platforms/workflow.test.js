// Proves: actionlint accepts the GitHub workflows, which name only scripts and files that exist. Docker Compose accepts
// its file, in which one service builds the image. Neither is run.
import { deepEqual, ok } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { outputOf } from '../../harness/processes.js';
import { condaFolder, root } from '../../harness/programs.js';

const folder = join(root, '.github', 'workflows');
const workflows = readdirSync(folder).map((name) => join(folder, name));

const condaProgram = (name) => join(condaFolder(name), name);

test('actionlint accepts the workflows', async () => {
  await outputOf([condaProgram('actionlint'), ...workflows], { cwd: root });
});

test("the workflows' scripts and files exist", () => {
  const text = workflows.map((path) => readFileSync(path, 'utf8')).join('');
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const [, name] of text.matchAll(/npm run (\S+)/g)) ok(name in scripts, name);
  for (const [path] of text.matchAll(/(?:tests|tools|\.ci)\/\S+/g)) ok(existsSync(join(root, path)), path);
});

test('Compose builds the image once', async () => {
  const command = [condaProgram('docker-compose'), '-f', 'deploy/compose.yaml', 'config', '--format', 'json'];
  const { services } = JSON.parse(await outputOf(command, { cwd: root }));
  const namesOf = (wanted) => Object.keys(services).filter((name) => wanted(services[name]));
  deepEqual(
    namesOf(({ build }) => build !== undefined),
    ['m1'],
  );
  deepEqual(
    namesOf(({ image, pull_policy }) => image === 'quorate' && pull_policy === 'never'),
    ['m1', 'm2', 'm3'],
  );
});
