/**
 * The routes that report and change this member's settings. Both need root. A change is never forwarded, so each member
 * checks the caller's own login, and audits the request.
 *
 * A compaction cannot be undone, so a request that shortens the retention must say `shorten`. That includes a reset,
 * and a change of the time at which another retention returns.
 */
import { hostOfPeer } from '../../base/metrics/usage.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { type Parsed, parseDurationMs, parsed, parseFailure, quote } from '../../base/text/go-text.js';
import { jsonText } from '../../base/text/json.js';
import {
  compactionModeSetting,
  isClientName,
  isLiveFlag,
  limitText,
  liveFlags,
  plainValue,
  retentionSetting,
} from '../../diagnosis/settings.js';
import {
  type Change,
  flagFormats,
  parseChange,
  parseSettingName,
  type SettingValues,
} from '../../member/config/setting-changes.js';
import { isShorterRetention, retentionText } from '../../mvcc/retention.js';
import type { Rule } from '../../quotas/rules.js';
import type { HttpRequest } from '../message.js';
import { credentialsOf } from '../root-access.js';
import { checkMember, type Result } from './client-routes.js';
import type { ViewSources } from './cluster-view.js';
import type { ViewDeps } from './view-deps.js';
import type { Setting, SettingEffect } from './views.js';

export const changesPath = '/quorate/configuration/changes';

type Sources = Pick<ViewSources, 'settings' | 'meter' | 'connections'>;
type Deps = Pick<ViewDeps, 'member' | 'liveSettings' | 'guard' | 'auth'>;

const parameters = ['member', 'set', 'for', 'reset', 'shorten', 'dry-run'];
const limitsMax = 100;
const clientAbout = 'A temporary limit on the requests per second of this client.';

/** The settings of the start, with the changes in their place. An embedded member lists only those that can change. */
export function settingsInForce({ settings }: Sources, { liveSettings, member }: Deps): Setting[] {
  const nowMs = member.nowMs();
  liveSettings.tick(nowMs);
  const unlisted = [...new Set([...liveFlags, ...liveSettings.changes.keys()])]
    .filter((name) => !settings.some(({ flag }) => flag === name))
    .map((flag) => ({
      flag,
      value: jsonText(liveSettings.textOf(flag)),
      origin: 'program',
      about: isClientName(flag) ? clientAbout : '',
    }));
  return [...settings, ...unlisted].map((setting) => {
    const endsMs = liveSettings.changes.get(setting.flag)?.endsMs;
    if (endsMs === undefined) return setting;
    const remainingMs = endsMs === Infinity ? null : Math.ceil(endsMs - nowMs);
    return {
      ...setting,
      value: jsonText(liveSettings.textOf(setting.flag)),
      origin: 'changed at run time',
      remainingMs,
    };
  });
}

interface ChangeRequest {
  /** Those of a reset have only a name. */
  readonly changes: readonly Change[];
  /** Undefined for a reset. */
  readonly forMs: number | undefined;
}

/** Makes all the changes of a request, or none. */
export function serveChanges(sources: Sources, deps: Deps, request: HttpRequest): Result {
  const query = new URLSearchParams(request.query);
  const rejection = checkMember(deps, query);
  if (rejection !== undefined) return rejection;
  const { liveSettings } = deps;
  const nowMs = deps.member.nowMs();
  liveSettings.tick(nowMs);
  const read = readRequest(sources, deps, query);
  if (!read.ok) return { status: 422, error: read.why };
  const { changes, forMs } = read.value;
  const effects = changes.map((change) => effectOf(sources, deps, change, forMs));
  if (query.has('dry-run')) return { json: { effects } };
  const shortening = effects.find((effect) => effect.shortening !== '')?.shortening;
  if (shortening !== undefined && !query.has('shorten'))
    return { status: 422, error: `shortening the retention ${shortening} needs consent` };
  const by = sources.meter.identify(credentialsOf(request)).name;
  for (const change of changes)
    if (forMs === undefined) liveSettings.reset(change.name, by);
    else liveSettings.set(change, { nowMs, forMs }, by);
  return { json: { effects } };
}

function readRequest(sources: Sources, deps: Deps, query: URLSearchParams): Parsed<ChangeRequest> {
  for (const [name, value] of query) {
    if (!parameters.includes(name)) return parseFailure(`unknown parameter ${quote(name)}`);
    // Otherwise `shorten=false` would count as consent.
    if ((name === 'shorten' || name === 'dry-run') && value !== '') return parseFailure(`${name} takes no value`);
  }
  if (query.has('set') === query.has('reset') || query.getAll('for').length !== Number(query.has('set')))
    return parseFailure('expected either set and for, or reset');
  return query.has('set') ? readSet(sources, deps, query) : readReset(deps, query.getAll('reset'));
}

function readReset({ liveSettings }: Deps, words: readonly string[]): Parsed<ChangeRequest> {
  const names = new Set<string>();
  for (const word of words.filter((each) => each !== '*')) {
    const name = parseSettingName(word);
    if (!name.ok) return name;
    names.add(name.value);
  }
  const changed = [...liveSettings.changes.keys()].filter((name) => names.has(name) || words.includes('*'));
  return parsed({ changes: changed.map((name) => ({ name })), forMs: undefined });
}

function readSet({ settings }: Sources, deps: Deps, query: URLSearchParams): Parsed<ChangeRequest> {
  const { liveSettings, guard, auth } = deps;
  const forMs = parseDurationMs(query.get('for') ?? '') ?? 0;
  if (forMs <= 0) return parseFailure('for must be a duration above 0, such as 10m');
  const modeFlag = settings.find(({ flag }) => flag === compactionModeSetting);
  const mode = liveSettings.atStart.autoCompaction?.mode ?? plainValue(modeFlag?.value ?? '');
  const changes = new Map<string, Change>();
  for (const assignment of query.getAll('set')) {
    const change = parseChange(assignment, mode);
    if (!change.ok) return change;
    const { name, rule } = change.value;
    if (changes.has(name)) return parseFailure(`${quote(name)} is given twice`);
    if (name === 'log-level' && liveSettings.logLevel === undefined)
      return parseFailure('the program around this member decides what is logged');
    if (rule?.subject === 'user' && !guard.allowsAll && auth.user(rule.name) === undefined)
      return parseFailure(`there is no user ${quote(rule.name)}`);
    changes.set(name, change.value);
  }
  if (new Set([...liveSettings.changes.keys(), ...changes.keys()].filter(isClientName)).size > limitsMax)
    return parseFailure(`at most ${limitsMax} clients can have a temporary limit; use --quotas-file for more`);
  return parsed({ changes: [...changes.values()], forMs });
}

function effectOf(sources: Sources, { liveSettings, member }: Deps, change: Change, forMs = Infinity): SettingEffect {
  const { name, values, rule } = change;
  const harmless = { name, shortening: '', endsTooSoon: false };
  if (!isLiveFlag(name)) {
    const texts = {
      from: limitText(liveSettings.changes.get(name)?.rule?.requestsPerSecond),
      to: limitText(rule?.requestsPerSecond),
      atStart: limitText(),
    };
    if (rule === undefined) return { ...harmless, ...texts, permanent: '' };
    const permanent = `{ ${rule.subject}: ${jsonText(rule.name)}, requestsPerSecond: ${rule.requestsPerSecond} }`;
    return { ...harmless, ...texts, permanent, isSeen: hasSeen(sources, rule) };
  }
  const { atStart } = liveSettings;
  const next = { ...atStart, ...values };
  const isRetention = name === retentionSetting;
  const describe = (each: SettingValues) =>
    isRetention ? retentionText(each.autoCompaction) : flagFormats[name].print(each);
  const texts = { from: describe(liveSettings), to: describe(next), atStart: describe(atStart) };
  const permanent = `--${name}=${flagFormats[name].print(next)}`;
  if (!isRetention) return { ...harmless, ...texts, permanent };
  const [to, from] = [next.autoCompaction, liveSettings.autoCompaction];
  if (isShorterRetention(to, from)) {
    // A member that has not been compacting does not know the age of its history, and has to wait for a whole retention.
    const firstMs = to?.mode === 'revision' ? workSizes.revisionCompactionMs : from ? 0 : (to?.retentionMs ?? 0);
    return {
      name,
      ...texts,
      permanent,
      shortening: `from ${texts.from} to ${texts.to}`,
      endsTooSoon: forMs <= firstMs,
    };
  }
  // Between the end of the change in force and the end of this one, one of the two has the retention of the start.
  const remainingMs = (liveSettings.changes.get(name)?.endsMs ?? 0) - member.nowMs();
  let shortening = '';
  if (forMs < remainingMs && isShorterRetention(atStart.autoCompaction, from))
    shortening = `from ${texts.from} to ${texts.atStart} sooner than planned`;
  if (forMs > remainingMs && isShorterRetention(to, atStart.autoCompaction))
    shortening = `from ${texts.atStart} to ${texts.to} for longer than planned`;
  return { ...harmless, ...texts, permanent, shortening };
}

/** Whether the client is connected, or has sent requests. A client with a login is not counted by its address. */
function hasSeen({ meter, connections }: Sources, { subject, name }: Rule): boolean {
  const names = subject === 'address' ? [`ip:${name}`] : [`user:${name}`, `cert:${name}`];
  if (meter.clients.busiest().some((usage) => usage.requests > 0 && names.includes(usage.name))) return true;
  return connections.list().some(({ address, user }) => name === (subject === 'address' ? hostOfPeer(address) : user));
}
