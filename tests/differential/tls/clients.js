/**
 * TLS clients in four languages. Each requests `/health` once for every case, and prints one line about it:
 *
 *     good answered HTTP/1.1 200 OK ...
 *     expired refused remote error: tls: bad certificate
 *
 * The arguments of the programs are the server's address, the file with the authority, and the cases. A case is
 * `NAME,CERTIFICATE,SERVER,VERSION`: the path of a certificate without its ending, the host that the server's
 * certificate must be valid for, and `1.1` for a client that knows no newer version of TLS.
 */
import { execFileSync, spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';

const here = dirname(fileURLToPath(import.meta.url));
const request = 'GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n';

/** Builds the programs in `work`. Returns a function for each language, which resolves to the printed lines. */
export function buildClients(work) {
  const goClient = goProgram('tls');
  execFileSync('javac', ['-d', work, join(here, 'Client.java')], { stdio: 'inherit' });
  return {
    go: (...args) => linesOf(goClient, args),
    java: (...args) => linesOf('java', ['-cp', work, 'Client', ...args]),
    python: (...args) => linesOf('python3', ['-W', 'ignore', join(here, 'client.py'), ...args]),
    openssl: askWithOpenSsl,
  };
}

async function linesOf(program, args) {
  const { output, errors } = await run(program, args);
  if (errors !== '') throw new Error(errors);
  return output;
}

/** With `staysOpen`, the program must end although its input does not. */
async function run(program, args, input = '', { staysOpen = false } = {}) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'pipe'], timeout: 300_000 });
  child.stdin.on('error', () => {});
  child.stdin.write(input);
  if (!staysOpen) child.stdin.end();
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr)]);
  return { output, errors };
}

/** `openssl s_client` makes one connection per call. */
async function askWithOpenSsl(address, authority, ...cases) {
  const lines = [];
  for (const each of cases) {
    const [name, certificate, server, version] = each.split(',');
    const args = ['s_client', '-connect', address, '-CAfile', authority, '-verify_return_error', '-quiet'];
    args.push(/^[\d.]+$/.test(server) ? '-verify_ip' : '-verify_hostname', server);
    if (certificate !== '') args.push('-cert', `${certificate}.crt`, '-key', `${certificate}.key`);
    if (version !== '') args.push('-tls1_1', '-cipher', 'DEFAULT@SECLEVEL=0');
    const { output, errors } = await run('openssl', args, request);
    const why = errors.match(/error:.*|verify error:.*/g)?.at(-1) ?? 'no answer';
    lines.push(output === '' ? `${name} refused ${why}` : `${name} answered ${output}`);
  }
  return lines.join('\n');
}

/**
 * Asks for a new handshake on an open connection, and resolves to what `openssl s_client` says about it. At the end of its
 * input it would leave, perhaps before the server has answered.
 */
export async function renegotiate(address, certificates) {
  const good = certificates.path('good');
  const args = ['s_client', '-tls1_2', '-connect', address, '-cert', `${good}.crt`, '-key', `${good}.key`];
  const { output, errors } = await run('openssl', args, 'R\n', { staysOpen: true });
  return output + errors;
}
