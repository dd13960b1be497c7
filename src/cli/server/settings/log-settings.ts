/** Logging options. They are validated before all others, because every later error is logged with them. */

import { quote } from '../../../base/go-text.js';
import { levelOf } from '../../../base/logger.js';
import { journalOutput, type LogSettings } from '../../../host/logging/open-logger.js';
import type { Config } from '../options.js';
import { readRotation } from './log-rotation.js';

export const defaultLogSettings: LogSettings = { level: 'info', format: 'json', outputs: ['stderr'] };

export type LogSettingsRead =
  | { readonly kind: 'ok'; readonly settings: LogSettings }
  | { readonly kind: 'refused'; readonly why: string }
  /** An error on which etcd panics. The message is written to stderr verbatim. */
  | { readonly kind: 'panic'; readonly message: string };

const wrong = (why: string): LogSettingsRead => ({ kind: 'refused', why });

export function readLogSettings(config: Config): LogSettingsRead {
  if (config.logger !== 'zap') return wrong(`unknown logger option ${quote(config.logger)}`);
  const targets = config.logOutputs.length === 0 ? ['default'] : config.logOutputs;
  if (targets.length > 1 && targets.includes('default')) {
    return wrong('multi logoutput for "default" is not supported yet');
  }
  const rotation = config.enableLogRotation ? readRotation(targets, config.logRotationConfigJson) : undefined;
  if (rotation?.ok === false) return wrong(rotation.why);
  const level = config.logLevel === '' ? 'info' : levelOf(config.logLevel);
  if (level === undefined) return { kind: 'panic', message: `panic: unrecognized level: ${quote(config.logLevel)}` };
  const format = config.logFormat === '' ? 'json' : config.logFormat;
  if (format !== 'json' && format !== 'console') {
    return wrong(`unknown log format: ${format}, supported values json, console`);
  }
  if (targets.length > 1 && targets.includes(journalOutput)) {
    const values = targets.map(quote).join(' ');
    return wrong(
      `running with systemd/journal but other '--log-outputs' values ([${values}]) are configured with 'default'; override 'default' value with something else`,
    );
  }
  return { kind: 'ok', settings: { level, format, outputs: outputsOf(targets), rotation: rotation?.value } };
}

function outputsOf(targets: readonly string[]): readonly string[] {
  if (targets.includes('/dev/null')) return [];
  return [...new Set(targets.map((target) => (target === 'default' ? 'stderr' : target)))].sort();
}
