// Proves: /metrics answers Accept and Accept-Encoding like etcd 3.7.1, whose responses were recorded, except that a
// client that reads nothing but OpenMetrics gets that.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { noBytes, plainBytes } from '../../base/bytes.js';
import { Histogram } from '../../base/metrics/histogram.js';
import type { HttpResponse } from '../message.js';
import type { Family } from './metrics-text.js';
import { type Gzip, scrapeHandler } from './scrape.js';

const histogram = new Histogram([0.5, 1]);
for (let i = 0; i < 1_500_000; i++) histogram.observe(1);
const families: readonly Family[] = [
  { name: 'a_total', help: 'A "quoted" word.', type: 'counter', samples: () => [[{}, 3]] },
  { name: 'b_failures', help: 'B.', type: 'counter', samples: () => [[{ c: 'd' }, 1e6]] },
  { name: 'e_total', help: 'E.', type: 'gauge', samples: () => [[{}, 0.25]] },
  { name: 'f', help: 'F.', type: 'histogram', samples: () => [[{}, histogram]] },
];

const gzip: Gzip = (content, done) => done(plainBytes(gzipSync(content)));

function scrape(headers: Readonly<Record<string, string>>, canCompress = true): HttpResponse {
  let reply: HttpResponse | undefined;
  const request = { method: 'GET', path: '/metrics', query: '', host: '', headers, body: noBytes, secure: false };
  scrapeHandler(() => families, canCompress ? gzip : undefined)(request, (response) => {
    reply = response;
  });
  if (reply === undefined) throw new Error('no answer');
  return reply;
}

const delimited = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';
const prometheus3 =
  'application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.3,text/plain;version=0.0.4;q=0.2,*/*;q=0.1';
const plain = 'text/plain; version=0.0.4; charset=utf-8; escaping=';

test('the format', () => {
  const types: readonly (readonly [accept: string, type: string])[] = [
    ['', `${plain}underscores`],
    ['*/*', `${plain}underscores`],
    ['text/html', `${plain}underscores`],
    ['text/plain;version=1.0.0', `${plain}underscores`],
    [prometheus3, `${plain}allow-utf-8`],
    [`${delimited};q=0.6,text/plain`, `${plain}underscores`],
    [
      'application/openmetrics-text',
      'application/openmetrics-text; version=1.0.0; charset=utf-8; escaping=underscores',
    ],
    ['application/openmetrics-text;q=0', `${plain}underscores`],
  ];
  for (const [accept, type] of types) equal(scrape({ accept }).headers['Content-Type'], type, accept);
});

test('the compression', () => {
  const encodings: readonly (readonly [accepted: string, isCompressed: boolean])[] = [
    ['', false],
    ['gzip', true],
    ['gzip, deflate, br, zstd', true],
    ['zstd', false],
    ['identity;q=0.5, gzip;q=1', true],
    ['gzip;q=0', false],
    ['*', false],
    ['gzip;q=0.5,zstd;q=0.9', true],
    ['gzip;q=nonsense', false],
  ];
  const text = scrape({}).body;
  for (const [accepted, isCompressed] of encodings) {
    const { headers, body } = scrape({ 'accept-encoding': accepted });
    equal(headers['Content-Encoding'], isCompressed ? 'gzip' : undefined, accepted);
    equal(String(typeof body === 'string' ? body : gunzipSync(body)), text, accepted);
  }
  equal(scrape({ 'accept-encoding': 'gzip' }, false).headers['Content-Encoding'], undefined);
});

test('OpenMetrics', () => {
  const { body } = scrape({ accept: 'application/openmetrics-text' });
  deepEqual(String(body).split('\n').slice(0, 16), [
    '# HELP a A \\"quoted\\" word.',
    '# TYPE a counter',
    'a_total 3.0',
    '# HELP b_failures B.',
    '# TYPE b_failures counter',
    'b_failures_total{c="d"} 1e+06',
    '# HELP e_total E.',
    '# TYPE e_total gauge',
    'e_total 0.25',
    '# HELP f F.',
    '# TYPE f histogram',
    'f_bucket{le="0.5"} 0',
    'f_bucket{le="1.0"} 1500000',
    'f_bucket{le="+Inf"} 1500000',
    'f_sum 1.5e+06',
    'f_count 1500000',
  ]);
  equal(String(body).endsWith('\n# EOF\n'), true);
});
