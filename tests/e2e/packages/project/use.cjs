/**
 * Uses each import of the packages, and returns what it saw. The callers load the packages, each in its own way.
 * `dir` is a data directory.
 */
exports.useMember = async ({ startMember }, { connect }, dir) => {
  // The data needs crc32 and a file lock. A password needs bcrypt, in a worker thread.
  const first = await startMember({ dir });
  const second = await startMember({ dir }).catch((cause) => cause.message);
  const writer = connect(first.clientUrl);
  await writer.put('kept', Buffer.from('on disk'));
  await writer.auth.addUser('ada', 'secret');
  await writer.close();
  await first.close();

  const member = await startMember({ dir });
  const etcd = connect(member.clientUrl);
  const seen = [(await etcd.get('kept')).text(), await etcd.auth.users(), /in use/.test(second)];
  await etcd.close();
  await member.close();
  return seen.join(' ');
};

exports.useClient = async ({ connect, EtcdError, LockHandle }, { queue, semaphore }, url, ca) => {
  const etcd = connect(url, ca === undefined ? {} : { tls: { ca } });
  const watch = etcd.watch('key');
  await watch.ready;
  const { revision } = await etcd.put('key', new TextEncoder().encode('bytes'));
  const { value: change } = await watch.next();
  await etcd.put(Buffer.from('key'), Buffer.from('buffer'));
  const pair = await etcd.get('key');
  const refusal = await etcd.get('key', { revision: revision + 1000 }).catch((cause) => cause);

  await queue(etcd, 'jobs').add('job');
  const item = await queue(etcd, 'jobs').take();
  await item.done();
  const permit = await semaphore(etcd, 'permits', 1).acquire();
  const late = await semaphore(etcd, 'permits', 1)
    .acquire({ timeoutMs: 50 })
    .catch((cause) => cause);
  await permit.release();
  await etcd.close();
  const classes = [refusal instanceof EtcdError, permit instanceof LockHandle, late instanceof Error];
  return [change.pair.text(), pair.text(), item.text(), classes.every(Boolean)].join(' ');
};

exports.expected = { member: 'on disk ada true', client: 'bytes buffer job true' };
