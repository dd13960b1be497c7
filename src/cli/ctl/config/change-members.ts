/** Sends a change of settings to each member: first as a dry run, and then, with the user's consent, for real. */
import { idToHex } from '../../../base/ids.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { retentionSetting } from '../../../diagnosis/settings.js';
import type { SettingEffect } from '../../../http/ui-api/views.js';
import { askToProceed } from '../consent.js';
import { findMemberInfos, type MemberInfo } from '../diagnostics/member-info.js';
import { badArguments, exitCode, Failure, goErrorText, isExpected } from '../failure.js';
import { QuorateApi, RequestRejected, RouteMissing } from '../quorate-api.js';
import type { Session } from '../session.js';
import { groupsOf } from './member-settings.js';

type Parameters = readonly (readonly [name: string, value: string])[];

export interface Outcome {
  readonly info: MemberInfo;
  /** Empty if there is a problem. */
  readonly effects: readonly SettingEffect[];
  /** `unknown` means that the member may have taken the change. `text` completes a sentence about the member. */
  readonly problem?: { readonly kind: 'unsupported' | 'rejected' | 'failed' | 'unknown'; readonly text: string };
}

export async function changeMembers(session: Session, parameters: Parameters): Promise<Outcome[]> {
  const members = (await findMemberInfos(session)).map((info) => new ChangedMember(session, info));
  const dryRuns = await Promise.all(members.map((member) => member.send([...parameters, ['dry-run', '']])));
  const rejection = dryRuns.find(({ problem }) => problem?.kind === 'rejected')?.problem;
  if (rejection !== undefined && dryRuns.every(({ problem }) => problem !== undefined))
    throw badArguments(rejection.text);
  if (parameters.some(([name]) => name === 'set')) requireOneRetention(dryRuns);
  const consent: Parameters = (await askIfShortening(session, dryRuns)) ? [['shorten', '']] : [];
  return Promise.all(
    members.map(async (member, at) => (dryRuns[at]?.problem ? dryRuns[at] : member.send([...parameters, ...consent]))),
  );
}

export const retentionEffect = ({ effects }: Outcome): SettingEffect | undefined =>
  effects.find(({ name }) => name === retentionSetting);

/** A number means hours to one member and revisions to another, if their modes differ. */
function requireOneRetention(dryRuns: readonly Outcome[]): void {
  const groups = groupsOf(dryRuns, (outcome) => retentionEffect(outcome)?.to);
  if (groups.length <= 1) return;
  const readings = visibleText(groups.map(({ text, names }) => `${text} on ${names}`).join(', but '));
  throw new Failure(`the members differ in --auto-compaction-mode, so this would mean ${readings}`, exitCode.error);
}

/** Returns whether any member's retention gets shorter. Throws if the user does not agree to that. */
async function askIfShortening(session: Session, dryRuns: readonly Outcome[]): Promise<boolean> {
  const groups = groupsOf(dryRuns, (outcome) => retentionEffect(outcome)?.shortening || undefined);
  if (groups.length === 0) return false;
  const steps = visibleText(groups.map(({ text, names }) => `${text} on ${names}`).join(', and '));
  session.output.err(
    `This shortens the retention ${steps}.\n` +
      'Older history of all keys is then deleted for good, on every member. It can no longer be read, watched or undone.\n',
  );
  await askToProceed(session);
  return true;
}

class ChangedMember {
  readonly #info: MemberInfo;
  readonly #api: QuorateApi;

  constructor(session: Session, info: MemberInfo) {
    this.#info = info;
    // If the advertised URL does not lead to the member, one of the user's endpoints may, such as a forwarded port.
    this.#api = new QuorateApi(session, 'its settings', info.status === undefined ? [] : [info.endpoint]);
  }

  async send(parameters: Parameters): Promise<Outcome> {
    const info = this.#info;
    const query = new URLSearchParams({ member: idToHex(info.id) });
    for (const [name, value] of parameters) query.append(name, value);
    try {
      const { effects } = Object(await this.#api.fetch('POST', `/quorate/configuration/changes?${query}`));
      if (!Array.isArray(effects)) throw new Failure('the response is not that of a member', exitCode.error);
      return { info, effects };
    } catch (cause) {
      if (!isExpected(cause)) throw cause;
      return { info, effects: [], problem: this.#problemOf(cause, query.has('dry-run')) };
    }
  }

  #problemOf(cause: unknown, isDryRun: boolean): NonNullable<Outcome['problem']> {
    const text = goErrorText(cause);
    if (cause instanceof RequestRejected) return { kind: 'rejected', text };
    if (!isDryRun) return { kind: 'unknown', text };
    if (this.#info.status === undefined) return { kind: 'failed', text: 'it does not respond' };
    if (!(cause instanceof RouteMissing)) return { kind: 'failed', text };
    return { kind: 'unsupported', text: 'it runs etcd or an older Quorate, which take new settings only at a restart' };
  }
}
