// Proves: builds and look-ups slow down under a rate limit, and split the transactions that a cluster finds too long.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Init } from '../../base/message-table.js';
import type { TxnRequest } from '../../gen/api.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { connect, EtcdError, type Interceptor } from '../index.js';

const { etcd, member, access } = await startTestedClient();
const indexes = { team: { by: (user: { readonly team: string }) => user.team } };

for (const error of ['rateExceeded', 'tooManyOps'] as const)
  for (const isLazy of [false, true])
    test(`${isLazy ? 'the first look-up' : 'buildIndexes'} outlasts ${error}`, async () => {
      const prefix = `${error}-${isLazy}/`;
      await Promise.all(Array.from({ length: 150 }, (_, at) => etcd.collection(prefix).put(`${at}`, { team: 'a' })));
      let longOnes = 0;
      const limit: Interceptor = (next) => async (call) => {
        const isLong = ((call.message as Init<TxnRequest>).success?.length ?? 0) > 20;
        if (isLong && (error === 'tooManyOps' || longOnes++ % 2 === 0)) throw EtcdError.of(error);
        return next(call);
      };
      await using client = connect(member.clientUrl, { ...access, interceptors: [limit] });
      const users = client.collection(prefix, undefined, { indexes });
      if (!isLazy) await users.buildIndexes();
      equal((await users.find('team', 'a')).length, 150);
    });
