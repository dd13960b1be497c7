/**
 * `/metrics`: prints all metrics in the format that the client asks for, compressed if the client accepts gzip.
 *
 * As in etcd, the Prometheus text format is preferred. OpenMetrics would rename counters such as
 * `etcd_server_health_failures`, and dashboards would lose them. So only clients that accept nothing else get it.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Handler, HttpResponse } from '../message.js';
import { type Family, metricsText, openMetrics, prometheusText } from './metrics-text.js';
import { parseAccept, prefersGzip } from './negotiation.js';

/** Compresses outside of this thread, and calls `done` in a later turn. */
export type Gzip = (content: string | Bytes, done: (compressed: Bytes) => void) => void;

/** Counts requests for `/metrics`, under the metric names of Prometheus' Go client. */
export class ScrapeCounters {
  completed = 0;
  inFlight = 0;

  families(): readonly Family[] {
    // The error codes are always 0, because a failed scrape would crash the process.
    const codes = () => [
      [{ code: '200' }, this.completed] as const,
      ...['500', '503'].map((code) => [{ code }, 0] as const),
    ];
    return [
      {
        name: 'promhttp_metric_handler_requests_total',
        help: 'Total number of scrapes by HTTP status code.',
        type: 'counter',
        samples: codes,
      },
      {
        name: 'promhttp_metric_handler_requests_in_flight',
        help: 'Current number of scrapes being served.',
        type: 'gauge',
        samples: () => [[{}, this.inFlight]],
      },
    ];
  }
}

export function scrapeHandler(families: () => readonly Family[], gzip: Gzip | undefined): Handler {
  const scrapes = new ScrapeCounters();
  return ({ headers: { accept = '', 'accept-encoding': encodings = '' } }, respond) => {
    scrapes.inFlight++;
    const { dialect, type } = formatFor(accept);
    const text = metricsText([...families(), ...scrapes.families()], dialect);
    const send = (body: HttpResponse['body'], headers = {}) => {
      scrapes.inFlight--;
      scrapes.completed++;
      respond({ status: 200, headers: { ...headers, 'Content-Type': type }, body });
    };
    if (gzip === undefined || !prefersGzip(encodings)) return send(text);
    gzip(text, (compressed) => send(compressed, { 'Content-Encoding': 'gzip' }));
  };
}

const openMetricsType = 'application/openmetrics-text';
const textTypes = new Set(['text/plain', 'text/*', '*/*']);

function formatFor(accept: string) {
  // No name needs escaping, so every escaping scheme gives the same text.
  const escaping = /\bescaping=(allow-utf-8|dots|values)\b/.exec(accept)?.[1] ?? 'underscores';
  const accepted = parseAccept(accept).filter(({ quality }) => quality > 0);
  const acceptsOpenMetrics = accepted.some(({ value }) => value === openMetricsType);
  return acceptsOpenMetrics && !accepted.some(({ value }) => textTypes.has(value))
    ? { dialect: openMetrics, type: `${openMetricsType}; version=1.0.0; charset=utf-8; escaping=${escaping}` }
    : { dialect: prometheusText, type: `text/plain; version=0.0.4; charset=utf-8; escaping=${escaping}` };
}
