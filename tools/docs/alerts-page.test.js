// Proves: the page about alerts has no unfilled placeholder, and cannot omit an alert.
import { doesNotMatch, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { alertsText } from '../alerts.js';
import { alertsPageOf } from './alerts-page.js';

test('every value in a summary or a remedy is filled in', () => {
  doesNotMatch(alertsPageOf(alertsText), /^[->] .*(\{|undefined|NaN|\d{5})/m);
});

test('an alert without a runbook is refused', () => {
  throws(() => alertsPageOf(alertsText.replace('EtcdNoLeader', 'EtcdNew')), /add EtcdNew/);
});
