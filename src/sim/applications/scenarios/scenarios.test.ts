// Proves: the client, the recipes and the proxy stay within their bounds in each of the scripted circumstances.
import { test } from 'node:test';
import { failoverScenarios } from './failover.js';
import { leaseScenarios } from './leases.js';
import { proxyWatchScenarios } from './proxy-watches.js';
import { quotaScenarios } from './quotas.js';
import { recipeScenarios } from './recipes.js';
import { runScenario } from './script.js';
import { styleScenarios } from './styles.js';

for (const scenario of [
  ...failoverScenarios,
  ...leaseScenarios,
  ...proxyWatchScenarios,
  ...quotaScenarios,
  ...recipeScenarios,
  ...styleScenarios,
])
  test(scenario.name, async (t) => t.diagnostic(await runScenario(scenario)));
