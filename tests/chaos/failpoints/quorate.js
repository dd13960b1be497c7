#!/usr/bin/env node
// @ts-check
/**
 * The server with etcd's failpoints, controlled as in gofail by `GOFAIL_HTTP` and `GOFAIL_FAILPOINTS`. It takes the
 * flags of `quorate`. See docs/internals/fault-testing.md.
 */
import './raft-points.js';
import './request-points.js';
import './storage-points.js';
import { startFailpoints } from './failpoint.js';

await startFailpoints(process.env);
await import('../../../dist/cli/fixtures/program-of-modules.js');
