/** Loaded before Quorate: it then asks the name server in `NAME_SERVER` instead of those of the system. */
import dns from 'node:dns';

const { NAME_SERVER: server } = process.env;
dns.setServers([server]);
dns.promises.setServers([server]);
