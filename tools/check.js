/** `npm run check`: checks types, lint and format, and runs the unit tests. */
import { build, install, node, tool } from './run.js';

install();
build();
for (const project of ['ui', 'tests', 'tools']) tool('tsc', ['-p', project]);
tool('biome', ['check', '--error-on-warnings', '.']);
node('tools/test.js');
