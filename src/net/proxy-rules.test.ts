// Proves: the variables for proxies are read by Go's rules.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { parseProxy, proxyFor } from './proxy-rules.js';

const target = { host: 'a.test', port: 2379 };

test('each kind of traffic has its variable', () => {
  const hosts = (env: Record<string, string>) =>
    (['http', 'https', 'grpc'] as const).map((traffic) => proxyFor(target, traffic, env)?.host);
  deepEqual(hosts({ HTTP_PROXY: 'plain', http_proxy: 'lower' }), ['plain', undefined, undefined]);
  deepEqual(hosts({ HTTPS_PROXY: '', https_proxy: 'lower', ALL_PROXY: 'all' }), [undefined, 'lower', 'lower']);
  deepEqual(hosts({ HTTP_PROXY: 'p', HTTPS_PROXY: 'p', no_proxy: 'test' }), [undefined, undefined, undefined]);
  throws(() => hosts({ HTTP_PROXY: 'p', REQUEST_METHOD: 'GET' }), /CGI/);
});

test('the URL of a proxy', () => {
  deepEqual(parseProxy('p:3128', 'https'), { protocol: 'http', host: 'p', port: 3128 });
  deepEqual(parseProxy('HTTPS://[::1]/', 'http'), { protocol: 'https', host: '::1', port: 443 });
  deepEqual(parseProxy('https://p:3128', 'grpc'), { protocol: 'http', host: 'p', port: 3128 });
  deepEqual(parseProxy('socks5h://p', 'http'), { protocol: 'socks5', host: 'p', port: 1080 });
  deepEqual(parseProxy('me:a%20b@c:d@p', 'http')?.login, { user: 'me', password: 'a b@c:d' });
  // In the last one, the user would be taken for the host, and appear in errors.
  for (const text of ['a b', 'p:port', 'p:70000', 'http://me:12/34@p'])
    equal(parseProxy(text, 'http'), undefined, text);
});

test('NO_PROXY and loopback', () => {
  const rules: readonly [noProxy: string, direct: readonly string[], proxied: readonly string[]][] = [
    ['', ['localhost', '127.9.9.9', '::1', '::ffff:127.0.0.1'], ['0.0.0.0', 'a.localhost']],
    ['x, *', ['a.test', '10.0.0.1'], []],
    [' ,A.test ,', ['a.test', 'b.A.TEST'], ['ba.test', 'test']],
    ['.a.test,*.b.test', ['x.a.test', 'x.b.test'], ['a.test', 'b.test']],
    ['a.test:2379,b.test:1,:2379', ['a.test'], ['b.test', 'c.test']],
    ['10.0.0.0/8,fd00::/8', ['10.1.1.1', '::ffff:10.1.1.1', 'FD00::1%eth0'], ['11.0.0.1', '10.test']],
    ['10.0.0.1,[fd00::1]:2379,fd00:0::2,.0.3', ['10.0.0.1', 'fd00::1', 'fd00::2'], ['10.0.0.3', 'x.10.0.0.1']],
    ['bücher.test', ['xn--bcher-kva.test', 'bücher.test'], []],
  ];
  for (const [NO_PROXY, direct, proxied] of rules) {
    const isProxied = (host: string) =>
      proxyFor({ host, port: 2379 }, 'grpc', { HTTPS_PROXY: 'p', NO_PROXY }) !== undefined;
    deepEqual([...direct, ...proxied].filter(isProxied), proxied, NO_PROXY);
  }
});
