/** Compares the metrics of two clusters: names, types, labels and buckets, but not values. */

/** Metrics that only one program has. See `docs/reference/compatibility.md`. */
const onlyEtcd = /^(go_|etcd_grpc_proxy_|etcd_server_go_version$)/;
const onlyQuorate = /^quorate_/;
/** Etcd measures this one for the first time after half a minute. */
const later = 'etcd_network_peer_round_trip_time_seconds';

/** Labels whose values differ from cluster to cluster, or name what has happened so far. */
const ids = new Set(['Local', 'Remote', 'To', 'From', 'server_id']);

/** On a busy machine, requests fail that succeed otherwise. */
const failed = /(success="false"|status="error")/;

/** Each argument lists the families of every member. */
export function differences(etcd, quorate) {
  const [theirs, ours] = [describe(etcd), describe(quorate)];
  const found = [];
  for (const [name, { type, series }] of theirs) {
    const own = ours.get(name);
    if (own === undefined) {
      if (!onlyEtcd.test(name)) found.push(`${name} is missing`);
      continue;
    }
    if (own.type !== type) found.push(`${name} is a ${own.type}, but in etcd a ${type}`);
    for (const each of series)
      if (!own.series.has(each) && !failed.test(each)) found.push(`${name}: ${each} is missing`);
  }
  for (const name of ours.keys())
    if (!theirs.has(name) && !onlyQuorate.test(name) && name !== later) found.push(`etcd has no ${name}`);
  return found;
}

function describe(members) {
  const all = new Map();
  for (const families of members) {
    for (const [name, { type, samples }] of families) {
      const known = all.get(name) ?? { type, series: new Set() };
      all.set(name, known);
      for (const { name: series, labels } of samples) known.series.add(`${series}{${shown(labels)}}`);
    }
  }
  return all;
}

const shown = (labels) =>
  Object.entries(labels)
    .map(([label, value]) => `${label}="${ids.has(label) ? '...' : value}"`)
    .sort()
    .join();
