/**
 * Certificate policies. They matter only if a CA requires that one policy holds for the entire chain.
 *
 * Source: RFC 5280, section 6.1. We accept any policy, so only the deepest level of the policy tree is kept.
 */
import type { Certificate } from './parse.js';

/** The `anyPolicy` OID, 2.5.29.32.0. */
const anyPolicy = '551d2000';

/** Maps each policy that is valid so far to the policies expected in the next certificate. */
type Level = Map<string, readonly string[]>;

/** Validates the policies of `chain`, which runs from the leaf to the trust anchor. The anchor's are ignored. */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  const [leaf, ...intermediates] = chain.slice(0, -1);
  if (leaf === undefined) return true;
  let level: Level | undefined = new Map([[anyPolicy, [anyPolicy]]]);
  // The RFC's explicit_policy, policy_mapping and inhibit_anyPolicy: certificates left until each constraint applies.
  let [untilRequired, untilNoMapping, untilNoAny] = [chain.length, chain.length, chain.length];
  for (const certificate of intermediates.reverse()) {
    const isSelfIssued = certificate.subject.id === certificate.issuer.id;
    level = nextLevel(level, certificate, untilNoAny > 0 || isSelfIssued);
    if (level !== undefined && !applyMappings(level, certificate, untilNoMapping > 0)) return false;
    const decrement = (count: number, limit = -1) =>
      Math.min(isSelfIssued ? count : Math.max(0, count - 1), limit < 0 ? count : limit);
    untilRequired = decrement(untilRequired, certificate.requireExplicitPolicy);
    untilNoMapping = decrement(untilNoMapping, certificate.inhibitPolicyMapping);
    untilNoAny = decrement(untilNoAny, certificate.inhibitAnyPolicy);
  }
  const isRequired = untilRequired <= 1 || leaf.requireExplicitPolicy === 0;
  return !isRequired || (nextLevel(level, leaf, untilNoAny > 0)?.size ?? 0) > 0;
}

function nextLevel(parent: Level | undefined, { policies = [] }: Certificate, allowsAny: boolean): Level | undefined {
  if (parent === undefined || policies.length === 0) return undefined;
  const expected = new Set([...parent.values()].flat());
  const valid = policies.filter((policy) => policy !== anyPolicy && (expected.has(policy) || parent.has(anyPolicy)));
  const inherited = allowsAny && policies.includes(anyPolicy) ? expected : [];
  return new Map([...valid, ...inherited].map((policy) => [policy, [policy]]));
}

/** Applies a certificate's policy mappings to `level`. Returns false if one is invalid. */
function applyMappings(level: Level, { policyMappings = [] }: Certificate, mayMap: boolean): boolean {
  const mapped: Level = new Map();
  for (const [from, to] of policyMappings) {
    if (!mayMap) level.delete(from);
    else if (from === anyPolicy || to === anyPolicy) return false;
    else mapped.set(from, [...(mapped.get(from) ?? []), to]);
  }
  for (const [from, to] of mapped) if (level.has(from) || level.has(anyPolicy)) level.set(from, to);
  return true;
}
