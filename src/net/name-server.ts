/**
 * Test fixture: a DNS server on loopback.
 *
 *     await using server = await NameServer.start({
 *       '_etcd-server._tcp.example.test': [{ name: 'a.example.test', port: 2380, priority: 0, weight: 0 }],
 *       'a.example.test': ['127.0.0.1'],
 *     });
 */
import { createSocket, type Socket } from 'node:dgram';
import type { SrvRecord } from 'node:dns';
import { once } from 'node:events';
import { ipBytes, isIpv4, parseIp } from '../base/ip.js';

/**
 * The records of each name: SRV records, addresses, and names for reverse lookups. A name may instead get no answer, or
 * an error. Changes apply at once.
 */
export type NameRecords = Readonly<Record<string, readonly (SrvRecord | string)[] | 'silent' | 'failing'>>;

const headerBytes = 12;
const types = { ipv4: 1, name: 12, ipv6: 28, srv: 33 } as const;
/** Flags of an authoritative answer, with the codes for success, "server failure" and "no such name". */
const [found, failed, notFound] = [0x8580, 0x8582, 0x8583];
const ttlSeconds = 60;

export class NameServer implements AsyncDisposable {
  readonly #socket: Socket;

  private constructor(
    socket: Socket,
    /** `127.0.0.1:53` */
    readonly address: string,
    /** The names of all queries so far. */
    readonly asked: string[],
  ) {
    this.#socket = socket;
  }

  /** Each answer is sent `delayMs` after its query. */
  static async start(records: NameRecords, port = 0, delayMs = 0): Promise<NameServer> {
    const socket = createSocket('udp4');
    const asked: string[] = [];
    let isOpen = true;
    socket.on('close', () => {
      isOpen = false;
    });
    socket.on('message', (query, from) => {
      const { name } = readName(query);
      asked.push(name);
      const known = records[name.toLowerCase()];
      if (known === 'silent') return;
      const answer = () => isOpen && socket.send(answerTo(query, known), from.port, from.address);
      if (delayMs === 0) answer();
      else setTimeout(answer, delayMs).unref();
    });
    socket.bind(port, '127.0.0.1');
    await once(socket, 'listening');
    return new NameServer(socket, `127.0.0.1:${socket.address().port}`, asked);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.close();
    await once(this.#socket, 'close');
  }
}

/** The question is repeated, and the answers refer to its name. */
function answerTo(query: Buffer, known: readonly (SrvRecord | string)[] | 'failing' | undefined): Buffer {
  const { end } = readName(query);
  const all = typeof known === 'object' ? known : [];
  const answers = all.map(encode).filter(({ type }) => type === query.readUInt16BE(end));
  const flags = known === undefined ? notFound : known === 'failing' ? failed : found;
  const header = words(query.readUInt16BE(0), flags, 1, answers.length, 0, 0);
  const question = query.subarray(headerBytes, end + 4);
  return Buffer.concat([header, question, ...answers.map(({ type, data }) => record(type, data))]);
}

function readName(query: Buffer): { readonly name: string; readonly end: number } {
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = query[at++]; length; length = query[at++]) {
    labels.push(query.toString('latin1', at, at + length));
    at += length;
  }
  return { name: labels.join('.'), end: at };
}

function encode(answer: SrvRecord | string): { readonly type: number; readonly data: Buffer } {
  if (typeof answer === 'string') {
    const ip = parseIp(answer);
    if (ip === undefined) return { type: types.name, data: encodeName(answer) };
    return { type: isIpv4(ip) ? types.ipv4 : types.ipv6, data: Buffer.from(ipBytes(ip)) };
  }
  const { priority, weight, port, name } = answer;
  return { type: types.srv, data: Buffer.concat([words(priority, weight, port), encodeName(name)]) };
}

const encodeName = (name: string): Buffer =>
  Buffer.from(`${name.replace(/([^.]+)\.?/g, (_, label) => String.fromCharCode(label.length) + label)}\0`, 'latin1');

/** Its name is a pointer to the question's. */
const record = (type: number, data: Buffer): Buffer =>
  Buffer.concat([words(0xc000 | headerBytes, type, 1, 0, ttlSeconds, data.length), data]);

function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(2 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt16BE(value, 2 * i);
  return bytes;
}
