/** `quoratectl make-mirror`: copies keys to another cluster, then keeps replicating their changes. */

import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.js';
import { silentLogger } from '../../../base/logger.js';
import { countText } from '../../../base/text/count-text.js';
import { parseJson } from '../../../base/text/json.js';
import { Channel } from '../../../client/channel/channel.js';
import { paced } from '../../../client/paced-caller.js';
import { authService } from '../../../gen/api.js';
import { stopOnSignals } from '../../../host/process/signals.js';
import { dashboardHeader } from '../../../http/dashboard-requests.js';
import type { Command } from '../../command-tree.js';
import { bool, int, text, uint } from '../../flags.js';
import { unusedTlsWarning } from '../../unused-tls.js';
import { argumentBytes } from '../argument-bytes.js';
import { openChannel, userAndPassword } from '../connect.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { requestWith } from '../metrics.js';
import { forecastTimeoutMs, warnOfQuotas } from '../quota-forecast.js';
import { inSession, type Session } from '../session.js';
import { Claim } from './claim.js';
import { rejectFeedback } from './feedback.js';
import { Mirror } from './mirror.js';
import { prepareStart, sharedIdAdvice } from './start.js';

const reportIntervalMs = 30_000;
/** How long a mirror that ends waits for its last checkpoint. Without it, the next start only reads more history. */
const finishTimeoutMs = 750;

export const makeMirrorCommand: Command = {
  use: 'make-mirror [options] <destination>',
  short: 'Makes a mirror at the destination etcd cluster',
  group: groups.utility,
  flags: [
    text('prefix', 'Key-value prefix to mirror'),
    int('rev', 'Specify the kv revision to start to mirror'),
    bool('start-over', 'Start even without a valid checkpoint, and keep the keys that only the destination has'),
    uint('max-txn-ops', 'Maximum number of operations permitted in a transaction during syncing updates.', '128'),
    text('dest-prefix', 'destination prefix to mirror a prefix to a different prefix in the destination cluster'),
    bool('no-dest-prefix', 'mirror key-values to the root of the destination cluster'),
    text('dest-cert', 'Identify secure client using this TLS certificate file for the destination cluster'),
    text('dest-key', 'Identify secure client using this TLS key file'),
    text('dest-cacert', 'Verify certificates of TLS enabled secure servers using this CA bundle'),
    bool('dest-insecure-transport', 'Disable transport security for client connections', 'true'),
    text('dest-user', 'Destination username[:password] for authentication (prompt if password is not supplied)'),
    text(
      'dest-password',
      "Destination password for authentication (if this option is used, --user option shouldn't include password)",
    ),
  ],
  run: inSession(async (session) => {
    const destination = session.onlyArgument('make-mirror takes one destination argument');
    if (session.isOn('no-dest-prefix') && session.text('dest-prefix') !== '')
      throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
    if (session.number('rev') < 0) throw badArguments('--rev must not be negative');
    const { target, get } = await openTarget(session, destination);
    let source: Channel | undefined;
    try {
      session.configure();
      source = await openChannel(session, undefined, undefined, { detectsHistoryReset: true });
      await runMirror(session, destination, { source, target, get });
    } finally {
      source?.close();
      target.close();
    }
  }),
};

interface Connections {
  readonly source: Channel;
  readonly target: Channel;
  readonly get: FetchPage;
}

async function runMirror(session: Session, endpoint: string, { source, target, get }: Connections): Promise<void> {
  const prefix = argumentBytes(session.text('prefix'));
  const keepsPrefix = session.text('dest-prefix') === '' && !session.isOn('no-dest-prefix');
  const targetPrefix = keepsPrefix ? prefix : argumentBytes(session.text('dest-prefix'));
  const mirror = new Mirror(session, { source, target, prefix, targetPrefix });
  const clusterIds = await rejectFeedback(mirror.route);
  const onWait = () =>
    session.output.err(`Warning: waiting for another run of this mirror to stop. ${sharedIdAdvice}\n`);
  const claim = clusterIds && new Claim(mirror.route, clusterIds, { source, target }, onWait);
  const finish = async () => {
    const steps = Promise.all([mirror.saveProgress(), claim?.release()]);
    await Promise.race([steps, sleep(finishTimeoutMs, undefined, { ref: false })]);
  };
  const report = setInterval(() => session.print(`${mirror.total}\n`), reportIntervalMs);
  try {
    await claim?.hold();
    const start = await prepareStart(session, mirror.route, endpoint);
    session.output.becomeLog?.();
    stopOnSignals(silentLogger, finish);
    if (start.state.firstRevision === 0 && (start.state.checkpoint === undefined || start.isDestinationEmpty)) {
      const writes = () => mirror.initialWrites();
      await warnOfQuotas(session, { under: targetPrefix, writes, target: { cluster: paced(target), get } });
    }
    await mirror.run(start, claim);
  } finally {
    clearInterval(report);
    await finish();
    if (mirror.total > 0)
      session.output.err(`make-mirror stopped after copying ${countText(mirror.total, 'change')}\n`);
  }
}

/** Fetches one of the destination's `/quorate/` pages. */
type FetchPage = (path: string) => Promise<unknown>;

async function openTarget(session: Session, endpoint: string): Promise<Omit<Connections, 'source'>> {
  const file = (name: string) => session.text(name) || undefined;
  const [cert, key, ca, user] = ['dest-cert', 'dest-key', 'dest-cacert', 'dest-user'].map(file);
  const isPlaintext = session.isOn('dest-insecure-transport') && (cert ?? key ?? ca) === undefined;
  if (user === undefined && session.text('dest-password') !== '')
    throw badArguments('--dest-password needs --dest-user');
  if (user === undefined && cert !== undefined && session.isGiven('dest-user'))
    throw badArguments("--dest-user is empty: to act as the certificate's user, leave it out");
  const tlsFlags = ['dest-cacert', 'dest-cert', 'dest-key'].filter(file);
  if (!session.isOn('dest-insecure-transport')) tlsFlags.push('dest-insecure-transport=false');
  const warning = unusedTlsWarning([endpoint], tlsFlags);
  if (warning !== undefined) session.output.err(`Warning: ${warning}\n`);
  const prompt = 'Destination Password: ';
  const login = user && (await userAndPassword(session, user, session.text('dest-password'), prompt));
  try {
    const target = new Channel({
      endpoints: endpoint,
      detectsHistoryReset: true,
      dialTimeoutMs: session.connectTimeoutMs,
      keepaliveTimeMs: session.durationMs('keepalive-time'),
      // With no endpoint to fail over to, wait longer: add the idle time that etcdctl allows before a ping.
      keepaliveTimeoutMs:
        Math.max(10_000, session.durationMs('keepalive-time') || Number.POSITIVE_INFINITY) +
        session.durationMs('keepalive-timeout'),
      ...(!isPlaintext && { tls: { cert, key, ca } }),
      ...(login || {}),
    });
    const get: FetchPage = async (path) => {
      const timeoutMs = forecastTimeoutMs;
      const send = (extraHeaders = {}) =>
        requestWith(isPlaintext ? undefined : { cert, key, ca }, endpoint, {
          method: 'GET',
          path,
          timeoutMs,
          headers: { [dashboardHeader]: 'quoratectl', ...extraHeaders },
        });
      const reply = await send();
      if (!login || ![401, 403].includes(reply.status)) return parseJson(reply.body);
      const { token } = await target.call(
        authService.authenticate,
        { name: login.user, password: login.password },
        { timeoutMs },
      );
      return parseJson((await send({ Authorization: token })).body);
    };
    return { target, get };
  } catch (cause) {
    throw badArguments(errorText(cause));
  }
}
