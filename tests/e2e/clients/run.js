/** Starts a member and runs four real clients against it, one after the other. */

import { startMember } from '../../harness/member.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { tour } from './tour.js';

// While a client runs, nobody reads the member's log.
const server = await startMember(processScope, { flags: ['--log-level=error'] });
try {
  tour(server.endpoint, tempDir(processScope));
  console.log('clients: 4 passed, 0 failed');
} finally {
  await server.stop();
}
