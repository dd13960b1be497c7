/** etcd's metrics of the traffic between members. Each peer has its own series, labelled with its hexadecimal id. */
import type { PeerCount, PeerCounters } from '../../base/metrics/counters.js';
import type { Histogram } from '../../base/metrics/histogram.js';
import type { Family, Labels } from './metrics-text.js';

type NumberField = { [Key in keyof PeerCount]: PeerCount[Key] extends number ? Key : never }[keyof PeerCount];
type HistogramField = { [Key in keyof PeerCount]: PeerCount[Key] extends Histogram ? Key : never }[keyof PeerCount];
type Label = 'To' | 'From' | 'Remote';

/** Name, type, the label that identifies the peer, the field that holds the value, and help text. */
const numberRows: readonly (readonly [string, 'counter' | 'gauge', Label, NumberField, string])[] = [
  ['active_peers', 'gauge', 'Remote', 'active', 'The current number of active peer connections.'],
  ['disconnected_peers_total', 'counter', 'Remote', 'disconnected', 'The total number of disconnected peers.'],
  ['peer_sent_bytes_total', 'counter', 'To', 'sentBytes', 'The total number of bytes sent to peers.'],
  ['peer_received_bytes_total', 'counter', 'From', 'receivedBytes', 'The total number of bytes received from peers.'],
  ['peer_sent_failures_total', 'counter', 'To', 'sendFailures', 'The total number of send failures from peers.'],
  ['snapshot_send_success', 'counter', 'To', 'snapshotsSent', 'Total number of successful snapshot sends'],
  ['snapshot_send_failures', 'counter', 'To', 'snapshotSendErrors', 'Total number of snapshot send failures'],
  ['snapshot_send_inflights_total', 'gauge', 'To', 'snapshotsSending', 'Total number of inflight snapshot sends'],
  ['snapshot_receive_success', 'counter', 'From', 'snapshotsReceived', 'Total number of successful snapshot receives'],
  ['snapshot_receive_failures', 'counter', 'From', 'snapshotRecvErrors', 'Total number of snapshot receive failures'],
  [
    'snapshot_receive_inflights_total',
    'gauge',
    'From',
    'snapshotsReceiving',
    'Total number of inflight snapshot receives',
  ],
];

const histogramRows: readonly (readonly [string, Label, HistogramField, string])[] = [
  [
    'snapshot_send_total_duration_seconds',
    'To',
    'snapshotSendSeconds',
    'Total latency distributions of v3 snapshot sends',
  ],
  [
    'snapshot_receive_total_duration_seconds',
    'From',
    'snapshotReceiveSeconds',
    'Total latency distributions of v3 snapshot receives',
  ],
  ['peer_round_trip_time_seconds', 'To', 'roundTripSeconds', 'Round-Trip-Time histogram between peers'],
];

/**
 * As in etcd, a series is omitted while it is zero. Only the gauge of active peers appears as soon as the peer has been
 * seen.
 */
export function peerFamilies({ peers, receiveFailures }: PeerCounters, local: string): readonly Family[] {
  const labels = (label: Label, id: string): Labels =>
    label === 'Remote' ? { Local: local, Remote: id } : { [label]: id };
  const numbers = numberRows.map(
    ([name, type, label, field, help]): Family => ({
      name: `etcd_network_${name}`,
      help,
      type,
      *samples() {
        for (const [id, count] of peers)
          if (count[field] > 0 || (field === 'active' && count.seen)) yield [labels(label, id), count[field]];
      },
    }),
  );
  const histograms = histogramRows.map(
    ([name, label, field, help]): Family => ({
      name: `etcd_network_${name}`,
      help,
      type: 'histogram',
      *samples() {
        for (const [id, count] of peers) if (count[field].count > 0) yield [labels(label, id), count[field]];
      },
    }),
  );
  const failures: Family = {
    name: 'etcd_network_peer_received_failures_total',
    help: 'The total number of receive failures from peers.',
    type: 'counter',
    *samples() {
      for (const [address, count] of receiveFailures) yield [{ From: address }, count];
    },
  };
  return [...numbers, ...histograms, failures];
}
