/** The browser's replacement for `src/cli/ctl/cluster/learner-limit.ts`: the dashboard already has the members' metrics. */
import { idToHex } from '../../src/base/ids';
import type { Session } from '../../src/cli/ctl/session';
import type { Member } from '../../src/gen/api';
import { cluster } from '../api/cluster';

export const learnersMaxOf = async (_session: Session, { ID }: Member): Promise<number | undefined> =>
  cluster.value?.members.find(({ id }) => id === idToHex(ID))?.view?.vitals?.learnersMax;
