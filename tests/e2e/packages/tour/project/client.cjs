// The same package from CommonJS, in both ways, which must give the same classes.
const { connect, Etcd } = require('quorate-client');

void import('quorate-client').then(async (imported) => {
  const etcd = connect(process.argv[2]);
  await etcd.put('from', 'CommonJS');
  console.log((await etcd.get('from')).text(), imported.Etcd === Etcd);
  await etcd.close();
});
