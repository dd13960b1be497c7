/** The context of a running command: its arguments, flags, cluster connection and output. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Bytes } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { parseDurationMs } from '../../base/text/go-text.js';
import { withoutCredentials } from '../../base/text/redact.js';
import { visibleJson } from '../../base/text/visible-text.js';
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { traitsOf } from '../../client/channel/method-traits.js';
import { isLeaderless } from '../../client/channel/retry-policy.js';
import { EtcdError } from '../../client/errors.js';
import { Etcd } from '../../client/etcd.js';
import { paced } from '../../client/paced-caller.js';
import { responsesTo } from '../../client/responses.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { encode } from '../../wire/proto/table-codec.js';
import type { Command, CommandLine, FlagValues, Output } from '../command-tree.js';
import { type Format, formats, isFormat } from '../formats.js';
import { unusedTlsWarning } from '../unused-tls.js';
import { contextSettings, type Identity, identityOf, openChannel } from './connect.js';
import { readVariables, variablesText } from './environment.js';
import { badArguments, badFeature, exitCodeOf, goErrorText, isExpected, isNoResponse } from './failure.js';
import { isServedLocally, MemberCalls } from './member-calls.js';
import { type Text, writeText } from './output-text.js';
import { formatted, type Printable } from './printable.js';
import { closeInput, promptBeforeTyping } from './stdin.js';

const retryDelayMs = 100;

/** The default request size limit of etcd's clients. Servers accept 1.5 MiB by default. */
const requestBytesMax = 2 * 1024 * 1024;

export class Session {
  readonly args: readonly string[];
  readonly line: CommandLine;
  readonly output: Output;
  /** The configured endpoints that responded to MemberList, keyed by cluster ID. Filled by `findMembers`. */
  readonly endpointsByCluster = new Map<bigint, readonly string[]>();
  readonly #flags: Map<string, string>;
  #explicitFlags: ReadonlySet<string>;
  #channel: Promise<Channel> | undefined;
  #identity: Promise<Identity> | undefined;
  #etcd: Etcd | undefined;
  #memberCalls: Promise<MemberCalls> | undefined;
  #isConfigured = false;
  #isFormatUsed = false;

  constructor(args: readonly string[], flags: FlagValues, output: Output, line: CommandLine) {
    this.args = args;
    this.line = line;
    this.output = output;
    this.#flags = new Map(flags);
    this.#explicitFlags = line.given;
  }

  /** The argument of a command that takes exactly one. */
  onlyArgument(message: string): string {
    const [word] = this.args;
    if (word === undefined || this.args.length !== 1) throw badArguments(message);
    return word;
  }

  text(flag: string): string {
    return this.#flags.get(flag) ?? '';
  }

  isOn(flag: string): boolean {
    return this.text(flag) === 'true';
  }

  number(flag: string): number {
    return Number(this.text(flag));
  }

  durationMs(flag: string): number {
    return parseDurationMs(this.text(flag)) ?? 0;
  }

  /** The timeout for connecting and logging in. At least `--command-timeout`, because the cluster may be restarting. */
  get connectTimeoutMs(): number {
    return Math.max(this.durationMs('dial-timeout'), this.durationMs('command-timeout'));
  }

  /** Whether the flag was set on the command line, in the environment or by the context. */
  isGiven(flag: string): boolean {
    return this.#explicitFlags.has(flag);
  }

  get flags(): FlagValues {
    return this.#flags;
  }

  get format(): Format {
    this.#isFormatUsed = true;
    return this.text('write-out') as Format;
  }

  get isHex(): boolean {
    return this.isOn('hex');
  }

  /** Applies the environment and the saved context, and checks global flags. Lazy, so argument errors come first. */
  configure(): void {
    if (this.#isConfigured) return;
    this.#isConfigured = true;
    const inherited = this.line.path.slice(0, -1).flatMap(({ flags }) => flags);
    const explicitValues = new Map([...this.#flags].filter(([flag]) => this.line.given.has(flag)));
    const fromEnv = readVariables(process.env, inherited, explicitValues, (text, variable) =>
      this.warn(text, { 'environment-variable': variable }),
    );
    this.#setFlags(fromEnv);
    this.#setFlags(contextSettings(this));
    if (this.isOn('debug')) this.output.err(variablesText(inherited, this.#flags));
    if (!isFormat(this.text('write-out')))
      throw badFeature(`unsupported output format\nHint: use one of ${formats.join(', ')}.`);
    this.#warnOfUnusedTls();
  }

  /** Only warns, because scripts set certificates once for all clusters. With a login, the channel rejects this. */
  #warnOfUnusedTls(): void {
    const flags = [
      ...['cacert', 'cert', 'key'].filter((flag) => this.text(flag) !== ''),
      ...(this.isOn('insecure-skip-tls-verify') ? ['insecure-skip-tls-verify'] : []),
      ...(this.text('insecure-transport') === 'false' ? ['insecure-transport=false'] : []),
    ];
    const warning = unusedTlsWarning(this.text('endpoints').split(','), flags);
    if (warning !== undefined) this.output.err(`Warning: ${warning}\n`);
  }

  #setFlags(values: FlagValues): void {
    for (const [flag, value] of values) this.#flags.set(flag, value);
    this.#explicitFlags = new Set([...this.#explicitFlags, ...values.keys()]);
  }

  /** Warns if `--write-out` was given to a command that has only one format. Call this when the command has run. */
  warnOfUnusedFormat(): void {
    if (this.#isFormatUsed || !this.line.given.has('write-out') || this.text('write-out') === 'simple') return;
    this.output.err(`Warning: --write-out is ignored, because this command has only one output format.\n`);
  }

  channel(): Promise<Channel> {
    this.configure();
    this.#channel ??= openChannel(this);
    return this.#channel;
  }

  /** Returns a session that connects and logs in at `endpoint` alone. The caller must close it. */
  at(endpoint: string): Session {
    this.configure();
    const session = new Session(this.args, this.#flags, this.output, this.line);
    session.#explicitFlags = this.#explicitFlags;
    session.#isConfigured = true;
    session.#channel = openChannel(this, undefined, [endpoint]);
    return session;
  }

  /** Returns the user's credentials, prompting for a missing password at most once. */
  identity(): Promise<Identity> {
    this.#identity ??= identityOf(this);
    return this.#identity;
  }

  /** Returns a caller for requests that work without a quorum. */
  memberCalls(): Promise<MemberCalls> {
    this.#memberCalls ??= this.channel().then(async (channel) => new MemberCalls(channel, await this.identity()));
    return this.#memberCalls;
  }

  /** Returns the high-level client, for watches, leases, locks and elections. */
  async etcd(): Promise<Etcd> {
    const channel = await this.channel();
    this.#etcd ??= new Etcd(channel);
    return this.#etcd;
  }

  /** Logs in first, so that password verification does not count against `--command-timeout`, as in etcdctl. */
  async logIn(): Promise<void> {
    await (await this.channel()).logIn(this.connectTimeoutMs);
  }

  /** Makes a unary call with `--command-timeout` as its deadline. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
    defaultBytesMax = requestBytesMax,
  ): Promise<Response> {
    const isLocal = isServedLocally(method, request as object);
    const caller = await (isLocal ? this.memberCalls() : this.channel());
    checkSize('trying to send', encode(method.request, request), this.number('max-request-bytes') || defaultBytesMax);
    const timeoutMs = this.durationMs('command-timeout');
    // `MemberCalls` does its own login, within `timeoutMs` by default. Pass the connect timeout if that is longer.
    const login = isLocal && this.connectTimeoutMs > timeoutMs && { loginMs: this.connectTimeoutMs };
    try {
      if (!isLocal && traitsOf(method.path).needsToken) await this.logIn();
      const response = await caller.call(method, request, { timeoutMs, ...login, ...options });
      const maxBytes = this.number('max-recv-bytes');
      if (maxBytes > 0) checkSize('grpc: received', encode(method.response, response as Init<Response>), maxBytes);
      return response;
    } catch (cause) {
      if (isNoResponse(cause)) this.warn('no answer', { error: cause.message });
      throw cause;
    }
  }

  /** Returns a caller for bulk copies. It has no default request size limit, and slows down to obey rate limits. */
  bulkCaller(interrupted?: AbortSignal): Pick<Channel, 'call'> {
    return paced({ call: (method, request, options) => this.call(method, request, options, Infinity) }, interrupted);
  }

  /** Makes a server-streaming call with `--command-timeout` as its deadline. It retries until there is a leader. */
  async *responses<Request, Response extends object>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
  ): AsyncGenerator<Response, void, undefined> {
    const channel = await this.channel();
    await this.logIn();
    let { timeoutMs = this.durationMs('command-timeout') } = options;
    const deadlineMs = performance.now() + timeoutMs;
    for (let hasStarted = false; ; await sleep(retryDelayMs)) {
      try {
        for await (const response of responsesTo(channel, method, request, { ...options, timeoutMs })) {
          hasStarted = true;
          yield response;
        }
        return;
      } catch (cause) {
        if (hasStarted || !(cause instanceof EtcdError && isLeaderless(cause))) throw cause;
        if (timeoutMs === 0) continue;
        timeoutMs = Math.floor(deadlineMs - performance.now()) - retryDelayMs;
        if (timeoutMs < retryDelayMs) throw cause;
      }
    }
  }

  print(text: Text): void {
    writeText(text, (bytes) => this.output.out(bytes));
  }

  show(printable: Printable): void {
    this.print(formatted(printable, this.format));
  }

  warn(text: string, fields: Readonly<Record<string, string>>): void {
    this.output.err(logLine('warn', text, fields));
  }

  async close(): Promise<void> {
    // Let an interrupted lock waiter delete its key, which would otherwise block others until its lease expires.
    await this.#etcd?.close();
    const channel = await this.#channel?.catch(() => undefined);
    channel?.close();
    closeInput();
  }
}

function checkSize(what: string, { length }: Bytes, maxBytes: number): void {
  if (length > maxBytes)
    throw new EtcdError(grpcCode.resourceExhausted, `${what} message larger than max (${length} vs. ${maxBytes})`);
}

type Action = (session: Session) => Promise<void>;

/** Wraps a command's action: creates its session, reports errors and returns the exit code. */
export function inSession(action: Action): NonNullable<Command['run']> {
  return async (args, flags, output, line) => {
    const session = new Session(args, flags, output, line);
    promptBeforeTyping(() => session.channel());
    try {
      await action(session);
      session.warnOfUnusedFormat();
      return 0;
    } catch (cause) {
      return reportError(cause, output);
    } finally {
      await session.close();
    }
  };
}

const learnerHint = 'Hint: the endpoint is a learner, which serves few requests. Use a voting member.\n';

function reportError(cause: unknown, output: Output): number {
  if (!isExpected(cause)) throw cause;
  const text = goErrorText(cause);
  if (text !== '') output.err(`Error: ${text}\n`);
  if (cause instanceof EtcdError && cause.is('notSupportedForLearner')) output.err(learnerHint);
  return exitCodeOf(cause);
}

/** Formats a log line in the server's JSON format, which scripts can tell apart from errors. */
function logLine(level: 'info' | 'warn', msg: string, fields: Readonly<Record<string, unknown>>): string {
  const line = { level, ts: new Date().toISOString(), logger: 'quoratectl', msg, ...fields };
  return `${visibleJson(JSON.stringify(line, (_, value) => (typeof value === 'string' ? withoutCredentials(value) : value)))}\n`;
}
