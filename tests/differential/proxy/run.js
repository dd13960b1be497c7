/** Started by `isolated.js`: what stands in front of a cluster, beside what etcd has for it. */

import { after } from 'node:test';
import { serveNames } from '../../e2e/network/machine.js';
import { testScenarios } from '../../harness/scenarios.js';
import { tokensByUrl } from './discovery-url.js';
import { oldProxies } from './http-proxy.js';
import { commandLines, forgedRecords, movingCluster, ownEndpoint } from './tcp-gateway.js';

await serveNames({ after }, {});

testScenarios({
  'gateway: command lines': commandLines,
  'gateway: a client outlives its members': movingCluster,
  'gateway: itself as an endpoint': ownEndpoint,
  'gateway: forged records': forgedRecords,
  'proxy for the v2 API': oldProxies,
  'tokens in the v2 API': tokensByUrl,
});
