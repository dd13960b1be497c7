// Proves: a crowd behind the proxy costs one upstream watch, and a slow reader fetches its history about once.
import { test } from 'node:test';
import { largeProxyWatchScenarios } from './proxy-watches.js';
import { runScenario } from './script.js';

for (const scenario of largeProxyWatchScenarios)
  test(scenario.name, async (t) => t.diagnostic(await runScenario(scenario)));
