/** Logging options. They are validated before all others, because every later error is logged with them. */

import { levelOf } from '../../../base/logger.js';
import { quote } from '../../../base/text/go-text.js';
import { journalOutput, type LogSettings } from '../../../host/logging/open-logger.js';
import type { Config } from '../options.js';
import { readRotation } from './log-rotation.js';

export const defaultLogSettings: LogSettings = { level: 'info', format: 'json', outputs: ['stderr'] };

export type LogSettingsResult =
  | { readonly kind: 'ok'; readonly settings: LogSettings }
  | { readonly kind: 'refused'; readonly reason: string }
  /** An error on which etcd panics. The message is written to stderr verbatim. */
  | { readonly kind: 'panic'; readonly message: string };

const invalid = (reason: string): LogSettingsResult => ({ kind: 'refused', reason });

export function readLogSettings(config: Config): LogSettingsResult {
  if (config.logger !== 'zap') return invalid(`unknown logger option ${quote(config.logger)}`);
  const targets = config.logOutputs.length === 0 ? ['default'] : config.logOutputs;
  if (targets.length > 1 && targets.includes('default')) {
    return invalid('multi logoutput for "default" is not supported yet');
  }
  const rotation = config.enableLogRotation ? readRotation(targets, config.logRotationConfigJson) : undefined;
  if (rotation?.ok === false) return invalid(rotation.why);
  const level = config.logLevel === '' ? 'info' : levelOf(config.logLevel);
  if (level === undefined) return { kind: 'panic', message: `panic: unrecognized level: ${quote(config.logLevel)}` };
  const format = config.logFormat === '' ? 'json' : config.logFormat;
  if (format !== 'json' && format !== 'console') {
    return invalid(`unknown log format: ${format}, supported values json, console`);
  }
  if (targets.length > 1 && targets.includes(journalOutput)) {
    const values = targets.map(quote).join(' ');
    return invalid(
      `running with systemd/journal but other '--log-outputs' values ([${values}]) are configured with 'default'; override 'default' value with something else`,
    );
  }
  return { kind: 'ok', settings: { level, format, outputs: outputsOf(targets), rotation: rotation?.value } };
}

function outputsOf(targets: readonly string[]): readonly string[] {
  if (targets.includes('/dev/null')) return [];
  return [...new Set(targets.map((target) => (target === 'default' ? 'stderr' : target)))].sort();
}
