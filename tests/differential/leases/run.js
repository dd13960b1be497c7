/**
 * `node tests/differential/leases/run.js [--kinds quorate,quorate,quorate]`
 *
 * Tests leases on every member of a cluster, for clusters of Quorate members only and for mixed clusters with either
 * kind as the leader. Leases are renewed and queried at followers. Only the leader ends them, never early, and they are
 * extended if the leader is killed or hangs. Also compares the peer port's responses about leases and hashes with those
 * of Go, and checks that a corrupted member is detected.
 */

import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { buildSuite, end, play } from '../../harness/go-cluster.js';

const { values: options } = parseArgs({ options: { kinds: { type: 'string', default: '' } } });
const clusters =
  options.kinds === '' ? ['quorate,quorate,quorate', 'go,quorate,quorate', 'go,go,quorate'] : [options.kinds];
const spoiler = fileURLToPath(new URL('./spoil.js', import.meta.url));
const work = buildSuite('leases');
// The clusters mostly wait, so they all run at the same time.
const ended = await Promise.all(
  clusters.map((kinds) => {
    const flags = [`-kinds=${kinds}`, `-spoiler=${spoiler}`];
    return play(work, 'leases', kinds.replaceAll(',', '-'), flags, (line) => console.log(`${kinds}  ${line}`));
  }),
);
const passed = ended.filter(Boolean).length;
end(work, 'leases', passed, clusters.length - passed);
