/** What the programs of this example share. */
import { connect } from 'quorate/client';
import { counter, queue } from 'quorate/recipes';

export function open() {
  const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379', { namespace: 'signup/' });
  const indexes = {
    email: { by: (account) => account.email, unique: true },
    isWelcomed: { by: (account) => account.isWelcomed },
  };
  return {
    etcd,
    accounts: etcd.collection('accounts/', undefined, { indexes }),
    mails: queue(etcd, 'mails'),
    signups: counter(etcd, 'signups'),
    sent: counter(etcd, 'sent'),
  };
}
