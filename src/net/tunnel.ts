/** Opens a tunnel through a proxy, with HTTP `CONNECT` or SOCKS 5. The proxy resolves the host name. */
import type { Socket } from 'node:net';
import { ipBytes, isIpv4, joinHostPort, parseIp } from '../base/addresses/ip.js';
import type { HostPort } from '../base/addresses/urls.js';
import { asciiName } from './dns/resolver.js';
import { type ProxyServer, proxyAuthHeader } from './proxy-rules.js';

const headBytesMax = 65_536;

/** `socket` must be connected to the proxy. Once this resolves, it is a tunnel to `target`. */
export async function openTunnel(socket: Socket, proxy: ProxyServer, { host, port }: HostPort): Promise<void> {
  const handshake = proxy.protocol === 'socks5' ? socksConnect : httpConnect;
  const error = await handshake(socket, proxy, { host: asciiName(host), port }).catch((cause: unknown) => {
    if (cause instanceof UnexpectedEof) return cause.message;
    throw cause;
  });
  if (error !== undefined) throw new Error(`${error} (from the proxy ${joinHostPort(proxy.host, proxy.port)})`);
}

/** Sends `CONNECT`. Resolves to undefined on success, and otherwise to the error text. */
async function httpConnect(socket: Socket, proxy: ProxyServer, { host, port }: HostPort): Promise<string | undefined> {
  const authority = joinHostPort(host.replace('%', '%25'), port);
  const headers = Object.entries({ Host: authority, ...proxyAuthHeader(proxy) }).map((header) => header.join(': '));
  socket.write(`${[`CONNECT ${authority} HTTP/1.1`, ...headers].join('\r\n')}\r\n\r\n`);
  // Read byte by byte, because any data after the proxy's headers comes from the target server.
  let head = (await readExactly(socket, 5)).toString('latin1');
  if (head !== 'HTTP/') return 'malformed HTTP response';
  for (let end = ''; !/\n\r?\n$/.test(end);) {
    if (head.length === headBytesMax) return 'the response headers are too long';
    const next = (await readExactly(socket, 1)).toString('latin1');
    head += next;
    end = end.slice(-2) + next;
  }
  // Accept only printable characters, because the status text is logged.
  const [, status, text] = /^HTTP\/\d\.\d +(\d{3}) *([ -~]{0,100})/.exec(head) ?? [];
  if (status === undefined) return 'malformed HTTP response';
  return status === '200' ? undefined : text || `status ${status}`;
}

/** RFC 1928, and RFC 1929 for the login. */
const socks = {
  version: 5,
  noLogin: 0,
  password: 2,
  connect: 1,
  ipv4: 1,
  name: 3,
  ipv6: 4,
  textBytesMax: 255,
} as const;
const socksErrors = [
  'general SOCKS server failure',
  'connection not allowed by ruleset',
  'network unreachable',
  'host unreachable',
  'connection refused',
  'TTL expired',
  'command not supported',
  'address type not supported',
];

async function socksConnect(
  socket: Socket,
  { login }: ProxyServer,
  { host, port }: HostPort,
): Promise<string | undefined> {
  if ([host, login?.user ?? '', login?.password ?? ''].some((text) => Buffer.byteLength(text) > socks.textBytesMax))
    return 'the host, user or password is too long for SOCKS';
  const methods = login === undefined ? [socks.noLogin] : [socks.noLogin, socks.password];
  socket.write(Buffer.of(socks.version, methods.length, ...methods));
  const [version, method] = await readExactly(socket, 2);
  if (version !== socks.version) return `unexpected protocol version ${version}`;
  if (method === socks.password && login !== undefined) {
    socket.write(Buffer.of(1, ...lengthPrefixed(login.user), ...lengthPrefixed(login.password)));
    if ((await readExactly(socket, 2))[1] !== 0) return 'username/password authentication failed';
  } else if (method !== socks.noLogin) return 'no acceptable authentication methods';
  const ip = parseIp(host);
  const address =
    ip === undefined ? [socks.name, ...lengthPrefixed(host)] : [isIpv4(ip) ? socks.ipv4 : socks.ipv6, ...ipBytes(ip)];
  socket.write(Buffer.of(socks.version, socks.connect, 0, ...address, port >> 8, port & 0xff));
  const [, code = 0, , type] = await readExactly(socket, 4);
  if (code !== 0) return socksErrors[code - 1] ?? `unknown code ${code}`;
  // The proxy's own address and port follow.
  const addressBytes = type === socks.name ? (await readExactly(socket, 1)).readUInt8() : type === socks.ipv6 ? 16 : 4;
  await readExactly(socket, addressBytes + 2);
  return undefined;
}

const lengthPrefixed = (text: string): number[] => [Buffer.byteLength(text), ...Buffer.from(text)];

class UnexpectedEof extends Error {
  override readonly name = 'UnexpectedEof';
}

/** Reads exactly the given number of bytes. */
async function readExactly(socket: Socket, count: number): Promise<Buffer> {
  const bytes: Buffer[] = [];
  while (bytes.length < count) {
    const byte: Buffer | null = socket.read(1);
    if (byte !== null) bytes.push(byte);
    else if (socket.destroyed || socket.readableEnded) throw socket.errored ?? new UnexpectedEof('unexpected EOF');
    else await waitReadable(socket);
  }
  return Buffer.concat(bytes);
}

function waitReadable(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      socket.off('readable', wake).off('close', wake);
      resolve();
    };
    socket.on('readable', wake).on('close', wake);
  });
}
