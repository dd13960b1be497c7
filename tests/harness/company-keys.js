/** The keys of a company: settings that people change, and as many objects of Kubernetes as are asked for. */
const services = ['checkout', 'gateway', 'mail', 'payments', 'search'];
const settings = ['cache', 'fees', 'flags', 'hosts', 'pool', 'regions', 'retry', 'timeouts'];
const together = 125;

/** Half of them are in one folder. */
function objectKey(i) {
  const name = `${services[i % services.length]}-${(Math.imul(i, 0x9e3779b1) >>> 0).toString(16)}`;
  return i % 2 === 0 ? `/registry/events/${name}` : `/registry/pods/team-${i % 401}/${name}`;
}

/** `etcd` is a client from `connect`. */
export async function putCompany(etcd, keys) {
  for (const service of services)
    for (const name of settings) await etcd.put(`config/${service}/${name}`, JSON.stringify({ service, [name]: 30 }));
  let next = 0;
  const put = (i) =>
    etcd.at(objectKey(i)).put(JSON.stringify({ kind: 'Pod', phase: 'Running', node: `node-${i % 90}` }));
  const fill = async () => {
    while (next < keys)
      await etcd
        .txn()
        .then(...Array.from({ length: together }, () => put(next++)))
        .commit();
  };
  await Promise.all(Array.from({ length: 8 }, fill));
}
