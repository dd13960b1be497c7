/**
 * `quoratectl doctor --bundle`: one archive for a bug report.
 *
 * Invariant: the archive has no keys, values or secrets. Slow requests keep only an allowlist of fields.
 */
import { gzipSync } from 'node:zlib';
import { idToHex } from '../../../base/ids.js';
import { redacted, redactValue, withoutCredentials, withoutPassword } from '../../../base/text/redact.js';
import { visibleJson, visibleLines } from '../../../base/text/visible-text.js';
import { productVersion } from '../../../base/version.js';
import { isClientName } from '../../../diagnosis/settings.js';
import { writeOutput } from '../../../disk/offline/output-file.js';
import type { MemberReports, Setting, SlowRequest } from '../../../http/ui-api/views.js';
import { endpointsOf } from '../connect.js';
import { goErrorText } from '../failure.js';
import { requestAt } from '../metrics.js';
import { QuorateApi } from '../quorate-api.js';
import type { Session } from '../session.js';
import { type MemberInfo, responsiveEndpoints } from './member-info.js';
import { tarOf } from './tar.js';

const harmlessDetails = ['req_size', 'revision', 'response_count', 'response_revision', 'number_of_response'];
/** Settings that are not passwords, but that may grant access or reveal key names. Paths of files are kept. */
const privateSetting = /token|prefix|kms|^discovery$/;

const redactSetting = ({ flag, value, origin }: Setting) => ({
  flag: isClientName(flag) ? flag.replace(/:.*/s, `:${redacted}`) : flag,
  value: origin === 'default' ? value : privateSetting.test(flag) ? redacted : redactValue(flag, value),
  origin,
});

const redactRequest = ({ endedMs, operation, tookMs, steps, details }: SlowRequest) => ({
  ended: new Date(endedMs).toISOString(),
  operation,
  tookMs,
  steps: Object.fromEntries(steps),
  details: Object.fromEntries(details.filter(([name]) => harmlessDetails.includes(name))),
});

const jsonOf = (value: unknown): string =>
  `${visibleJson(JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? idToHex(each) : each), 2))}\n`;

export class SupportBundle {
  /** What could not be collected, and why. */
  readonly missing: string[] = [];
  readonly #files = new Map<string, string>();
  readonly #session: Session;
  readonly #members: readonly MemberInfo[] | undefined;
  readonly #timeoutMs: number;

  /** If `members` is undefined, the bundle has only the metrics of the session's endpoints, which need no quorum. */
  constructor(session: Session, members: readonly MemberInfo[] | undefined, timeoutMs: number) {
    this.#session = session;
    this.#members = members;
    this.#timeoutMs = timeoutMs;
  }

  /** Collects the members' reports, and writes the archive. It never replaces a file. */
  async save(path: string, findings: string): Promise<void> {
    const { version: node, platform, arch } = process;
    const members = (this.#members ?? []).map(({ counters: _counters, vitals: _vitals, ...member }) => member);
    this.#files.set('findings.txt', visibleLines(findings));
    this.#files.set(
      'cluster.json',
      jsonOf({ time: new Date(), quoratectl: productVersion, node, platform, arch, members }),
    );
    await (this.#members === undefined ? this.#addEndpoints() : this.#addMembers(this.#members));
    this.missing.sort();
    if (this.missing.length > 0) this.#files.set('missing.txt', visibleLines(`${this.missing.join('\n')}\n`));
    const files = [...this.#files].map(([name, text]) => [`quorate-bundle/${name}`, withoutCredentials(text)] as const);
    const archive = gzipSync(tarOf(new Map(files.sort()), Date.now()));
    await writeOutput(path, (file) => file.write(archive), { keepExisting: true });
  }

  async #addMembers(members: readonly MemberInfo[]): Promise<void> {
    await Promise.all([
      ...members.map((member) => this.#addMetrics(member.name, member.endpoint, folderOf(member))),
      this.#addReports(members, 'configuration', 'settings', redactSetting),
      this.#addReports(members, 'slow', 'slow-requests', redactRequest),
    ]);
  }

  async #addEndpoints(): Promise<void> {
    this.missing.push('the status, settings and slow requests of all members: no member list could be fetched');
    const endpoints = await endpointsOf(this.#session).catch(() => []);
    await Promise.all(
      endpoints.map((endpoint, at) => this.#addMetrics(withoutPassword(endpoint), endpoint, `endpoint-${at + 1}`)),
    );
  }

  async #addMetrics(name: string, endpoint: string, folder: string): Promise<void> {
    const request = { method: 'GET', path: '/metrics', timeoutMs: this.#timeoutMs };
    const reply = await requestAt(this.#session, endpoint, request).catch(goErrorText);
    if (typeof reply !== 'string' && reply.status === 200) this.#files.set(`${folder}/metrics.txt`, reply.body);
    else this.missing.push(`metrics of ${name}: ${typeof reply === 'string' ? reply : `status ${reply.status}`}`);
  }

  async #addReports<T>(members: readonly MemberInfo[], route: string, name: string, redact: (item: T) => object) {
    const api = new QuorateApi(this.#session, name, responsiveEndpoints(members));
    try {
      const reports: MemberReports<T> = Object(await api.fetch('GET', `/quorate/${route}`, this.#timeoutMs));
      for (const member of members) {
        const items = reports.members.find(({ id }) => id === idToHex(member.id))?.told;
        if (items) this.#files.set(`${folderOf(member)}/${name}.json`, jsonOf(items.map(redact)));
        else this.missing.push(`${name} of ${member.name}: it runs etcd, or did not respond`);
      }
    } catch (cause) {
      this.missing.push(`${name}: ${goErrorText(cause)}`);
    }
  }
}

/** Returns a member's folder in the archive: its sanitized name, plus its ID for uniqueness. */
const folderOf = ({ name, id }: MemberInfo): string =>
  `${name
    .replace(/[^\w-]+/g, '_')
    .replace(/^-/, '_')
    .slice(0, 40)}-${idToHex(id)}`;
