/**
 * Warns of options of `startMember` that are probably mistakes, but that released versions accepted.
 *
 * An unknown property is logged. If it resembles an option, a process warning is emitted too, because a member has no
 * log by default, and a mistyped `dir` or `tls` would go unnoticed.
 */

import type { Logger } from '../base/logger.js';
import { closestName } from '../base/text/closest-name.js';
import { quote } from '../base/text/go-text.js';
import { memberDefaults } from '../member/config/options.js';
import type { EmbedOptions } from './embed-options.js';

/** These are part of `MemberOptions`, but the member sets them itself. */
const derivedOptions = ['memberId', 'clusterId', 'name', 'clientUrls'];

/** Alternative names for our options, from etcd's flags and other libraries. */
const synonyms: readonly (readonly [RegExp, keyof EmbedOptions])[] = [
  [/^(data[-_]?dir|directory)/i, 'dir'],
  [/^peer.*(cert|key|ca[-_]?file|tls)/i, 'peerTls'],
  [/cert|tls|tsl|ssl|(key|ca)[-_]?file/i, 'tls'],
];

export function warnOfMistakes(options: EmbedOptions, optionNames: readonly string[], log: Logger): void {
  const memberNames = Object.keys(memberDefaults);
  const known = [...optionNames, ...[...memberNames, ...derivedOptions].map(inMember)];
  const passed = [...Object.keys(options), ...Object.keys(options.member ?? {}).map(inMember)];
  for (const path of passed.filter((each) => !known.includes(each))) {
    log.warn('ignored unknown option', { option: path });
    const name = path.replace(/^member\./, '');
    const memberName = closestName(name, memberNames);
    const closest =
      closestName(name, optionNames) ??
      (memberName && inMember(memberName)) ??
      synonyms.find(([pattern]) => pattern.test(name))?.[1];
    if (closest !== undefined && !passed.includes(closest))
      warn(`ignores ${quote(path)}. Did you mean ${quote(closest)}?`);
  }
  if (!options.listenPeerUrls && memberCount(options.initialCluster ?? '') > 1)
    warn('has no listenPeerUrls, so the other members in initialCluster cannot connect to it.');
}

const inMember = (name: string): string => `member.${name}`;

/** Counts distinct names, because a member appears once for each of its peer URLs. */
function memberCount(initialCluster: string): number {
  const entries = initialCluster.split(',').filter((entry) => entry !== '');
  return new Set(entries.map((entry) => entry.split('=')[0])).size;
}

function warn(text: string): void {
  process.emitWarning(`startMember ${text}`, { code: 'QUORATE_OPTION' });
}
