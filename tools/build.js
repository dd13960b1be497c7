/** `npm run build`: installs the dependencies and builds the project. `--install-only` skips the build. */
import { build, install } from './run.js';

install();
if (!process.argv.includes('--install-only')) build();
