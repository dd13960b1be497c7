/** The names and values of the settings that members report. */
import { countText } from '../base/text/count-text.js';
import { parseJson } from '../base/text/json.js';

export const retentionSetting = 'auto-compaction-retention';
export const compactionModeSetting = 'auto-compaction-mode';

/** The flags that can be changed while a member runs. */
export const liveFlags = [
  'log-level',
  retentionSetting,
  'warning-apply-duration',
  'warning-unary-request-duration',
] as const;
export type LiveFlag = (typeof liveFlags)[number];

export const isLiveFlag = (name: string): name is LiveFlag => liveFlags.some((flag) => flag === name);

/** Whether a name is that of a client, as `top` prints it. A limit on its requests is a setting of this name. */
export const isClientName = (name: string): boolean => /^(user|cert|ip):/.test(name);

export const limitText = (requestsPerSecond?: number | string): string =>
  requestsPerSecond === undefined
    ? 'no temporary limit'
    : `${countText(Number(requestsPerSecond), 'request')} a second`;

/** Whether a setting describes one machine or its first start, so that it is expected to differ between members. */
export const isOwnSetting = (flag: string): boolean =>
  /^(name|.*-dir|.*-urls|.*-file|initial-cluster(-state)?|audit-log-path|log-outputs|.*-instance-id)$/.test(flag);

/** Converts a reported value, which is written as in a configuration file, to what a flag would take. */
export function plainValue(value: string): string {
  const parsed = parseJson(value);
  if (Array.isArray(parsed)) return parsed.join();
  return typeof parsed === 'string' ? parsed : value;
}
