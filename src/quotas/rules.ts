/** The rules of `--quotas-file`, and how they are read from the parsed YAML. Nothing here is replicated or stored. */
import { parseIp, printIp } from '../base/addresses/ip.js';
import { type Bytes, readUint32, utf8 } from '../base/bytes.js';
import { sha1 } from '../base/hashes/digest.js';
import { type Parsed, parsed, parseFailure, quote } from '../base/text/go-text.js';
import { isUserLimit, type LimitName, limitNames } from '../diagnosis/quotas.js';

const subjects = ['prefix', 'eachChildOf', 'user', 'eachUser', 'address'] as const;

/** A limit that is not set is `Infinity`. */
export interface Rule extends Readonly<Record<LimitName, number>> {
  /** Its position in the file, from 1. A temporary rule has 0. */
  readonly number: number;
  readonly subject: (typeof subjects)[number];
  /** The prefix, the user or the address. Empty for `eachUser`. */
  readonly name: string;
  readonly warnOnly: boolean;
  /** Prefixes whose updates are not rate-limited. In a rule for prefixes, they are relative to the tenant's prefix. */
  readonly exemptUpdates: readonly Bytes[];
  /** The children or users that the rule leaves out. A child's name has no separator. */
  readonly except?: readonly string[];
}

/** The host's view of the file. `rules` is a new array after each change. */
export interface RulesSource {
  readonly rules: readonly Rule[];
  /** Why the file is unusable. `rules` are then the last usable ones. */
  readonly fault: string | undefined;
}

const rulesMax = 1000;
const exemptMax = 16;
const nameBytesMax = 1024;
const fields: readonly string[] = [...subjects, ...limitNames, 'warnOnly', 'exemptUpdates', 'except'];

export const noLimits: Readonly<Record<LimitName, number>> = {
  liveBytes: Infinity,
  keys: Infinity,
  bytesPerSecond: Infinity,
  requestsPerSecond: Infinity,
  leases: Infinity,
  watches: Infinity,
};

/** The full prefixes of the children that an `eachChildOf` rule leaves out. */
export const exceptedPrefixes = ({ name, except = [] }: Rule): string[] =>
  except.map((child) => name + child + name.slice(-1));

export const isForUsers = ({ subject }: Pick<Rule, 'subject'>): boolean => subject === 'user' || subject === 'eachUser';
/** Whether a rule limits the sender of a request. The other rules limit prefixes. */
export const isForClients = (rule: Pick<Rule, 'subject'>): boolean => isForUsers(rule) || rule.subject === 'address';

/** A limit on one client's requests, with the checks of a rule in the file. */
export function temporaryRule(subject: 'user' | 'address', name: string, requestsPerSecond: string): Parsed<Rule> {
  const rule = parseRule({ [subject]: name, requestsPerSecond }, 0);
  return typeof rule === 'string' ? parseFailure(rule) : parsed(rule);
}

/** An address as a member prints it, or undefined if it is invalid. The clients of Unix sockets have `local`. */
export function canonicalAddress(text: string): string | undefined {
  const ip = parseIp(text);
  return ip === undefined ? (text === 'local' ? text : undefined) : printIp(ip);
}

/** Returns a checksum of the rules that does not depend on their order or formatting. */
export function checksumOf(rules: readonly Rule[]): number {
  // Leave out these limits while they are unset, so that the same file has the checksum that 0.8.0 reports.
  const ifSet = (max: number) => (max < Infinity ? max : undefined);
  const lines = rules
    .map((rule) => JSON.stringify({ ...rule, number: 0, leases: ifSet(rule.leases), watches: ifSet(rule.watches) }))
    .sort();
  return readUint32(sha1(utf8(lines.join())), 0);
}

/** Parses the rules from a YAML document whose scalars are all strings, or null where a value is omitted. */
export function rulesFromYaml(document: unknown): Parsed<readonly Rule[]> {
  // An empty file is more likely half written than meant to lift every limit.
  if (!isObject(document) || !Array.isArray(document.rules))
    return parseFailure('expected a list under "rules"; write "rules: []" for none');
  const unknown = Object.keys(document).find((key) => key !== 'rules');
  if (unknown !== undefined) return parseFailure(`unknown field ${quote(unknown)} beside "rules"`);
  if (document.rules.length > rulesMax)
    return parseFailure(`more than ${rulesMax} rules; use eachChildOf or eachUser for many tenants`);
  const rules: Rule[] = [];
  for (const entry of document.rules) {
    const rule = parseRule(entry, rules.length + 1);
    if (typeof rule === 'string') return parseFailure(`rule ${rules.length + 1}: ${rule}`);
    rules.push(rule);
  }
  return parsed(rules);
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the rule, or an error text. */
function parseRule(entry: unknown, number: number): Rule | string {
  if (!isObject(entry)) return 'expected fields such as "prefix" and "liveBytes"';
  const texts = new Map<string, string>();
  const { exemptUpdates: exempt = [], except: excepted = [], ...scalars } = entry;
  for (const [field, value] of Object.entries(scalars)) {
    if (!fields.includes(field)) return `unknown field ${quote(field)}; the fields are ${fields.join(', ')}`;
    if (typeof value !== 'string') return `${field} needs a single value`;
    texts.set(field, value);
  }
  const [subject, ...others] = subjects.filter((each) => texts.has(each));
  if (subject === undefined || others.length > 0) return `expected exactly one of ${subjects.join(', ')}`;
  const name = texts.get(subject) ?? '';
  const warnOnly = parseBoolean(texts.get('warnOnly') ?? 'false');
  if (warnOnly === undefined) return 'warnOnly must be true or false';
  const limits = validateName(subject, name) ?? parseLimits(subject, texts);
  if (typeof limits === 'string') return limits;
  const exemptUpdates = parseExemptPrefixes(exempt, isForClients({ subject }) ? '' : name);
  if (typeof exemptUpdates === 'string') return exemptUpdates;
  const except = parseExcept(excepted, subject, name);
  if (typeof except === 'string') return except;
  return {
    exemptUpdates,
    number,
    subject,
    name: subject === 'eachUser' ? '' : subject === 'address' ? (canonicalAddress(name) ?? name) : name,
    warnOnly,
    ...limits,
    ...(except.length > 0 && { except }),
  };
}

function parseExcept(list: unknown, subject: Rule['subject'], parent: string): string[] | string {
  if (!Array.isArray(list) || !list.every((each) => typeof each === 'string' && each !== ''))
    return 'except must be a list of names, such as [shop]';
  if (list.length > 0 && subject !== 'eachChildOf' && subject !== 'eachUser')
    return 'only eachChildOf and eachUser take except';
  const hasSeparator = (name: string) => subject === 'eachChildOf' && name.endsWith(parent.slice(-1));
  return list.map((name: string) => (hasSeparator(name) ? name.slice(0, -1) : name)).sort();
}

function parseExemptPrefixes(list: unknown, tenant: string): Bytes[] | string {
  const isPrefix = (each: unknown) =>
    typeof each === 'string' && /^[^*]+$/.test(each) && validateName('prefix', each) === undefined;
  if (!Array.isArray(list) || list.length > exemptMax || !list.every(isPrefix))
    return `exemptUpdates must be a list of up to ${exemptMax} prefixes without wildcards, such as [leases/]`;
  const prefixes = list.map(String).sort();
  if (prefixes.length > 0 && !/(^|[/:])$/.test(tenant))
    return 'with exemptUpdates, the prefix must end with "/" or ":"';
  const isAbsolute = (each: string) => each.startsWith(tenant) || (tenant.endsWith('/') && each.startsWith('/'));
  if (tenant !== '' && prefixes.some(isAbsolute))
    return "exemptUpdates takes what follows the tenant's prefix, such as leases/";
  return prefixes.map(utf8);
}

function validateName(subject: Rule['subject'], name: string): string | undefined {
  if (subject === 'eachUser') return parseBoolean(name) === true ? undefined : 'eachUser must be true';
  if (subject === 'address' && canonicalAddress(name) === undefined)
    return `address must be one IP address without a port, such as 10.0.0.7, not ${quote(name)}`;
  if (utf8(name).length > nameBytesMax) return `${subject} is longer than ${nameBytesMax} bytes`;
  if (/(^|[/:])\*+(\/|$)/.test(name)) return `${subject} takes no wildcard; see eachChildOf and eachUser`;
  if (/^\s/.test(name)) return `${subject} begins with a space`;
  if (subject === 'eachChildOf' && !/[/:]$/.test(name)) return 'eachChildOf must end with "/" or ":"';
  return subject === 'user' && name === '' ? 'user is empty' : undefined;
}

function parseLimits(subject: Rule['subject'], texts: ReadonlyMap<string, string>): Record<LimitName, number> | string {
  const limits = { ...noLimits };
  const allowed = limitNames.filter((limit) =>
    subject === 'address' ? limit === 'requestsPerSecond' : isUserLimit(limit) === isForUsers({ subject }),
  );
  for (const limit of limitNames) {
    const text = texts.get(limit);
    if (text === undefined) continue;
    if (!allowed.includes(limit)) return `${subject} takes ${allowed.join(', ')}, but not ${limit}`;
    const isSize = limit === 'liveBytes' || limit === 'bytesPerSecond';
    const amount = isSize ? parseSize(text) : parseNumber(text);
    // Reject 0, which could mean either "unlimited" or "nothing allowed".
    if (!Number.isSafeInteger(amount) || amount < 1)
      return `${limit} must be ${isSize ? 'a size above 0, such as 500MiB or 2GB' : 'a whole number above 0'}, not ${quote(text)}`;
    limits[limit] = amount;
  }
  return allowed.some((limit) => texts.has(limit)) ? limits : `no limit is set; ${subject} takes ${allowed.join(', ')}`;
}

function parseBoolean(text: string): boolean | undefined {
  if (/^(true|yes|on)$/i.test(text)) return true;
  return /^(false|no|off)$/i.test(text) ? false : undefined;
}

/** Accepts exponents, as Helm writes `1e+06`. Rejects `10.000`, which means ten thousand in many locales. */
const parseNumber = (text: string): number =>
  /^(\d[\d_]*|\d(\.\d+)?e\+?\d+)$/i.test(text) ? Number(text.replaceAll('_', '')) : Number.NaN;

function parseSize(text: string): number {
  const [, digits, unit = '', binary] = /^(\d+(?:\.\d+)?)\s*([kmgt])(i?)b?$/i.exec(text) ?? [];
  if (digits === undefined) return parseNumber(text.replace(/\s?b$/i, ''));
  return Math.round(Number(digits) * (binary ? 1024 : 1000) ** (1 + 'kmgt'.indexOf(unit.toLowerCase())));
}
