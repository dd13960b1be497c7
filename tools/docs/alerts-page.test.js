// Proves: the page about alerts is current, has no unfilled placeholder, and cannot omit an alert.
import { doesNotMatch, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { alertsText } from '../alerts.js';
import { alertsPageOf } from './alerts-page.js';
import { textOf } from './code-blocks.js';

test('the page is current: to update it, run `node tools/alerts.js`', () => {
  equal(textOf('docs/reference/alerts.md'), alertsPageOf(alertsText));
});

test('every value in a summary or a remedy is filled in', () => {
  doesNotMatch(alertsPageOf(alertsText), /^[->] .*(\{|undefined|NaN|\d{5})/m);
});

test('an alert without a runbook is refused', () => {
  throws(() => alertsPageOf(alertsText.replace('EtcdNoLeader', 'EtcdNew')), /add EtcdNew/);
});
