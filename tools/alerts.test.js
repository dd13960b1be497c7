// Proves: each alert has a section in the manual, and a case for promtool in which it fires. The suite `alerts` runs those.
import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { alertsText } from './alerts.js';
import { textOf } from './docs/code-blocks.js';
import { dashboardFile, dashboardText } from './docs/dashboard.js';
import { root } from './run.js';

const read = (path) => readFileSync(join(root, path), 'utf8');
const rules = parse(read('deploy/prometheus/alerts.yml')).groups.flatMap((group) => group.rules);
const alerts = rules.map(({ alert }) => alert).sort();

test('the rules match src/diagnosis', () => {
  equal(read('deploy/prometheus/alerts.yml'), alertsText, 'run node tools/alerts.js');
});

test('the Grafana dashboard matches its source', () => {
  equal(readFileSync(dashboardFile, 'utf8'), dashboardText, 'run node tools/docs/dashboard.js');
});

test('each alert is explained', () => {
  deepEqual([...textOf('docs/reference/alerts.md').matchAll(/^### (\w+)$/gm)].map(([, name]) => name).sort(), alerts);
});

test('each alert fires in a test', () => {
  const cases = parse(read('deploy/prometheus/alerts.test.yml')).tests.flatMap((each) => each.alert_rule_test);
  const firing = cases.filter((each) => each.exp_alerts !== undefined).map(({ alertname }) => alertname);
  deepEqual([...new Set(firing)].sort(), alerts);
});
