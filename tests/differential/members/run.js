/**
 * `node tests/differential/members/run.js [--verbose]`
 *
 * Makes the same membership changes in a cluster of three Go members and in one of three Quorate members. Every
 * response, code and text is compared, and also how members end that were removed or started with wrong flags.
 */
import { parseArgs } from 'node:util';
import { buildSuite, end, play } from '../../harness/go-cluster.js';

const { values: options } = parseArgs({ options: { verbose: { type: 'boolean', default: false } } });
const work = buildSuite('members');
const passed = await play(work, 'members', 'run', options.verbose ? ['-verbose'] : []);
end(work, 'members', passed ? 1 : 0, passed ? 0 : 1);
