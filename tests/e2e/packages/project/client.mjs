// `node client.mjs URL` uses all imports of `quorate-client`. Prints "ok".
import { equal } from 'node:assert/strict';
import * as client from 'quorate-client';
import * as recipes from 'quorate-client/recipes';
import use from './use.cjs';

void use.useClient(client, recipes, process.argv[2]).then((seen) => {
  equal(seen, use.expected.client);
  console.log('ok');
});
