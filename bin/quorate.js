#!/usr/bin/env node
const { load } = require('./load.js');

void run(process.argv.slice(2));

async function run(words) {
  if (words[0] === 'dev') {
    const { runDev } = await load('cli/dev/dev');
    await runDev(words.slice(1));
  } else if (words[0] === 'discovery') {
    const { runDiscovery } = await load('cli/discovery/discovery');
    await runDiscovery(words);
  } else if (words[0] === 'gateway') {
    const { runGateway } = await load('cli/gateway/gateway');
    await runGateway(words);
  } else if (words[0] === 'grpc-proxy') {
    const { runGrpcProxy } = await load('cli/grpc-proxy/grpc-proxy');
    await runGrpcProxy(words);
  } else {
    const { quorate } = await load('cli/programs');
    await quorate(['quorate', ...words]);
  }
}
