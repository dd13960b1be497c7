// @ts-check
/** What operators write: flags, configuration files, URLs, the resolver's files, imports, and search patterns. */
import { equal, ok } from 'node:assert/strict';
import { isIP } from 'node:net';
import { Readable } from 'node:stream';
import { parseIp, parseSubnet, printIp } from '../../../../dist/base/addresses/ip.js';
import { parseUrls } from '../../../../dist/base/addresses/urls.js';
import { plainBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import { finish } from '../../../../dist/base/tasks/work.js';
import { decodeTextFile } from '../../../../dist/base/text/text-file.js';
import { readFlags } from '../../../../dist/cli/command-flags.js';
import { InvalidRecord, PairReader } from '../../../../dist/cli/ctl/data/pair-file.js';
import { pairLine } from '../../../../dist/cli/ctl/data/pair-line.js';
import { textLines } from '../../../../dist/cli/ctl/data/text-lines.js';
import { Failure } from '../../../../dist/cli/ctl/failure.js';
import { globalFlags } from '../../../../dist/cli/ctl/global-flags.js';
import { comparisonOf } from '../../../../dist/cli/ctl/kv/comparison.js';
import { wordsOf } from '../../../../dist/cli/ctl/kv/words.js';
import { readConfigFile } from '../../../../dist/cli/server/config-file/config-file.js';
import { readYamlTable } from '../../../../dist/cli/server/config-file/yaml-table.js';
import { readRotation } from '../../../../dist/cli/server/settings/log-rotation.js';
import { parseCommandLine } from '../../../../dist/cli/server/sources/command-line.js';
import { initialMembers } from '../../../../dist/cluster/initial.js';
import { memoryLimitBytes } from '../../../../dist/host/process/memory-limit.js';
import { fdLimit, ProcessWatch } from '../../../../dist/host/process/process-stats.js';
import { parseRules } from '../../../../dist/host/quotas-file.js';
import { compilePattern } from '../../../../dist/http/ui-api/pattern.js';
import { defaultHost } from '../../../../dist/net/default-host.js';
import { Hosts, namesToTry, parseNsswitch, parseResolvConf } from '../../../../dist/net/dns/config.js';
import { proxyFor } from '../../../../dist/net/proxy-rules.js';
import { asFile } from '../memory-files.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, chunksOf, same, some, texts } from '../oracles.js';

/** @import { Target } from '../engine.js' */

const addresses = anyOf([
  texts(['10.0.0.1', '::ffff:1.2.3.4', 'fe80::1:0:0:2%eth0', '1:2:3:4:5:6:7:8'], (content) => {
    const ip = parseIp(content);
    // Node allows fewer characters in a zone than Go does.
    if (!content.includes('%')) equal(ip !== undefined, isIP(content) !== 0, 'Node has the same verdict');
    if (ip !== undefined) equal(parseIp(printIp(ip))?.bits, ip.bits);
    return ip !== undefined;
  }),
  texts(['10.0.0.0/8', 'fd00::/64'], (content) => {
    const subnet = parseSubnet(content);
    ok(subnet === undefined || subnet.hostBits <= 128n);
    return subnet !== undefined;
  }),
  texts(['http://a:1,https://[::1%25e]:2', 'unix://a.sock:0', 'HTTP://u:p@a%c3%a9:1?q#f'], (content) => {
    const urls = parseUrls(content);
    if (urls.ok) same(parseUrls(urls.value.join()), urls);
    return urls.ok;
  }),
  texts(['a=http://a:1,b=http://b:1'], (content) => initialMembers(content, 'token').ok),
  texts(['socks5://u:p%40@p.test:1 .b.test,10.0.0.0/8', 'p.test a.test:1'], (content) => {
    const [HTTPS_PROXY, NO_PROXY] = content.split(' ');
    const proxy = proxyFor({ host: 'a.test', port: 2 }, 'https', { HTTPS_PROXY, NO_PROXY });
    ok(proxy === undefined || (proxy.port >= 0 && proxy.port < 65536), 'a port has 16 bits');
    return proxy !== undefined;
  }),
]);

const resolverFiles = anyOf([
  texts(['nameserver ::1 # a\nsearch a.test b\noptions ndots:2 timeout:1 attempts:3 rotate'], (content) => {
    const config = parseResolvConf(content, 'h.test');
    const { servers, ndots, timeoutMs, attempts } = config;
    ok(servers.length >= 1 && servers.length <= 3 && ndots <= 15 && attempts >= 1, 'the settings are in range');
    ok(timeoutMs >= 1000 && timeoutMs < 2 ** 31, 'a timer can wait that long');
    ok(namesToTry('a', config).includes('a.'), 'the name itself is tried');
    return true;
  }),
  texts(['127.0.0.1 A a.test. # b\n::1\ta\n'], (content) => {
    const hosts = new Hosts(content);
    for (const address of hosts.addressesOf('a')) ok(hosts.namesOf(address).some((name) => /^a$/i.test(name)));
    return hosts.addressesOf('a').length > 0;
  }),
  texts(['passwd: files\nhosts: files mdns4 [NOTFOUND=return] dns\n'], (content) => {
    const { order } = parseNsswitch(content);
    ok(order.length >= 1 && order.length <= 2, 'there is a source to ask');
    return true;
  }),
]);

const machineBytes = 2 ** 40;

/** @type {Target} An input is the content of each limit's file, a space, and `/proc/self/cgroup`. */
const controlGroups = texts(['268435456\n 0::/a.slice/b\n', '9000 5:cpu:/\n4:cpu,memory:/docker/a\n'], (content) => {
  const [limit = '', groups = ''] = content.split(' ');
  const bytes = memoryLimitBytes((path) => (path === '/proc/self/cgroup' ? groups : limit), machineBytes);
  ok(bytes > 0 && bytes <= machineBytes, 'the limit is within the memory of the machine');
  return bytes < machineBytes;
});

const processWatch = new ProcessWatch({ clientConnections: () => 0, waitingPasswords: () => 0 });
processWatch.close();

/** @type {(file: string, example: string, read: () => number[]) => Target} */
const numbersIn = (file, example, read) =>
  texts([example], (content) => {
    asFile(`/proc/self/${file}`, utf8(content));
    const numbers = read();
    ok(!numbers.some(Number.isNaN), 'a metric is a number');
    return numbers.every((number) => number > 0);
  });

const procFiles = anyOf([
  numbersIn('limits', 'Max open files  1024  unlimited  files\n', () => [fdLimit()]),
  numbersIn('status', 'Name:\tnode\nVmSize:\t  1024 kB\n', () => [processWatch.stats().virtualBytes]),
  numbersIn('net/netstat', 'IpExt: InOctets OutOctets\nIpExt: 1 2\n', () => {
    const { receivedBytes, sentBytes } = processWatch.stats();
    return [receivedBytes, sentBytes];
  }),
  texts(['Iface\tDestination\tGateway\tFlags\nlo\t00000000\t0100007F\t0003\n'], (content) => {
    asFile('/proc/net/route', utf8(content));
    const host = defaultHost();
    ok(host === undefined || isIP(host) === 4, 'the default host is an IPv4 address');
    return host !== undefined || process.platform !== 'linux';
  }),
]);

const serverFlags = [
  '--name a -pre-vote=false --snapshot-count=0x10',
  '--listen-peer-urls=http://a:1 --cors=* --log-outputs=a,b',
  '--grpc-keepalive-timeout 1m2.5s --feature-gates=TxnModeWriteWithSharedBuffer=true',
  '--experimental-compaction-batch-limit=5 --tls-min-version=TLS1.2',
];

const commandLines = anyOf([
  texts(serverFlags, (content) => {
    const line = parseCommandLine(content.split(' '));
    return line.kind === 'help' || line.errors.length === 0;
  }),
  texts(
    ['-wjson --endpoints a:1 --dial-timeout=2s --debug -- -a'],
    (content) => typeof readFlags(content.split(' '), globalFlags) !== 'string',
  ),
  texts(['{"maxsize":1,"compress":true,"maxage":null}'], (content) => {
    const rotation = readRotation(['a.log'], content);
    ok(!rotation.ok || Number.isFinite(rotation.value.bytesMax + rotation.value.filesMax + rotation.value.daysMax));
    return rotation.ok;
  }),
]);

const yamlLines = [
  'name: &a "a"\ndata-dir: *a',
  'pre-vote: no',
  'snapshot-count: 0x10',
  'log-outputs: [a, b]',
  'name: |\n  a',
  'cors: !!str "*"',
  '{"name": "a"}',
  'socket-options:\n  <<: {reuse-port: y}',
];

/** @type {Target} A file is refused with a reason, or gives settings. */
const configFile = {
  // The package `yaml` takes seconds for 100,000 opening brackets.
  bytesMax: 10_000,
  words: [': ', '- ', '&a ', '*a', '<<: ', '!!binary ', '!!int ', '? ', '---\n', '~', '.inf', '>-\n ', '  '],
  found: [`a:\n${'  <<: {a:\n'.repeat(900)}`],
  valid(random) {
    const line = random.pick(yamlLines);
    return random.oneIn(8) ? plainBytes(Buffer.from(`\ufeff${line}`, 'utf16le')) : line;
  },
  parse(input) {
    const content = decodeTextFile(input);
    const table = content.ok ? readYamlTable(content.value, []) : content;
    // Looking up all options takes much longer than parsing, so only some of the tables go that far.
    const read = content.ok && table.ok && input.length % 4 === 0 ? readConfigFile(content.value, 'a.yaml') : table;
    if (!read.ok) ok(read.why.length > 0, 'a refusal has a reason');
    return read.ok;
  },
};

/** @param {import('../../../../dist/base/bytes.js').Bytes[]} chunks */
async function linesOf(chunks) {
  const lines = [];
  try {
    for await (const line of textLines(Readable.from(chunks))) lines.push(line);
  } catch (cause) {
    if (/invalid UTF-16/.test(String(cause))) return undefined;
    throw cause;
  }
  return lines;
}

const pairLines = [
  '{"key":"a","value":"1"}',
  '{"key64":"4A==","value64":"","lease":"7"}',
  '{"header":{},"kvs":[{"key":"YQ==","mod_revision":2,"value":"Yg=="}]}',
];

/** @param {string} file */
function readPairs(file) {
  const reader = new PairReader();
  try {
    const pairs = file.split('\n').flatMap((line) => [...reader.add(line)]);
    reader.end();
    return pairs;
  } catch (cause) {
    if (cause instanceof InvalidRecord) return undefined;
    throw cause;
  }
}

/** @type {Target} A pair that was imported is exported as a line that means the same. */
const importLines = {
  words: jsonTokens,
  valid: (random) => random.pick(pairLines),
  parse(input) {
    const pairs = readPairs(text(input));
    for (const { key, value } of pairs ?? [])
      same(readPairs(pairLine(/** @type {any} */ ({ key, value, lease: 0n }))), [{ key, value, lease: 0n }]);
    // Streams cost a hundred times as much, so few inputs go through them: as they are, or as UTF-16.
    if (input.length % 32 !== 0 || (input.at(-2) ?? 0) % 4 !== 0) return pairs !== undefined;
    const file = input.length % 64 === 0 ? input : Uint8Array.from([0xff, 0xfe, ...input]);
    return Promise.all([linesOf([file]), linesOf(chunksOf(file))]).then(([whole, split]) => {
      same(split, whole);
      return pairs !== undefined;
    });
  },
};

const txnLines = anyOf([
  texts(['mod("a\\xff") > "0"', 'val("\\u00e9") != "\\101"', 'lease("a") = "7f"'], (content) => {
    equal(typeof comparisonOf(content).result, 'number', 'the operator is known');
    return true;
  }),
  texts(['put "a\\n\\U0001f600" \'b c\' --lease=1'], (content) =>
    wordsOf(content).every((word) => typeof word === 'string'),
  ),
]);

const patternParts = ['a', '.', '[^/é]', '\\d+', '(a|b)*', '[[:alpha:]]{1,2}', '\\x7f?', '^', '/$'];
const patternKey = utf8('a/é1');

/** @type {Target} A pattern is rejected, or compiles to a small program that can be run. */
const patterns = {
  bytesMax: 1000,
  words: ['|', '+', '?', '{3}', '{1001}', '(?:', '\\W', '[a-', '\\xff', '\\Q\\E'],
  valid: (random) => some(random, 3, () => random.pick(patternParts)).join(''),
  parse(input) {
    const compiled = compilePattern(text(input));
    if (!compiled.ok) return false;
    ok(compiled.pattern.stepsPerByte < 50_000, 'the size is known before compiling');
    compiled.pattern.matches(patternKey);
    return true;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  'urls-and-addresses': { words: ['::', '://', '%25', '%ff', '.256', ':65536'], ...addresses },
  'resolver-files': {
    words: ['\ndomain ', '\nnameserver ', '\nhosts:', 'ndots:'],
    found: [`\x02${'\n'.repeat(99_000)}`],
    ...resolverFiles,
  },
  // The kernel writes no longer path.
  'control-groups': { bytesMax: 4096, words: ['max', ',memory', '0::'], ...controlGroups },
  'proc-files': { bytesMax: 4096, words: ['unlimited', '\nIpExt: ', '\t00000000\t', ' kB'], ...procFiles },
  flags: { bytesMax: 30_000, words: [' --', ' -', '1h', '_', ...jsonTokens], ...commandLines },
  'config-file': configFile,
  'quotas-file': {
    ...configFile,
    valid: (random) =>
      `rules:\n- ${random.pick(['eachChildOf: /a/\n  liveBytes: 1.5GiB', '{user: a, requestsPerSecond: 5}'])}`,
    parse: (input) => finish(parseRules(Buffer.from(input).toString())).ok,
  },
  'import-lines': importLines,
  'txn-lines': { words: ['\\U', '\\7', '\\x'], refusal: (error) => error instanceof Failure, ...txnLines },
  patterns,
};
