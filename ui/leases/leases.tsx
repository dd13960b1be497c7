/** The leases page, with the holders and waiters of locks. */
import { signal } from '@preact/signals';
import { Fragment } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { visibleText } from '../../src/base/text/visible-text';
import { shownKey } from '../api/bytes';
import { canChange } from '../api/can-change';
import { decimalOf } from '../api/ids';
import { usePolled } from '../api/polled';
import { linkTo } from '../app/route';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { showConfirmation } from '../components/confirmation';
import { whole } from '../components/format';
import { Age } from '../components/list-notes';
import { TextInput } from '../components/text-input';
import { agoOf } from '../keys/value-text';
import type { Contender, Coordination, Service, WaitList } from './locks';
import { type Revocation, revokeDialog } from './revoke-dialog';
import { type Lease, type LeaseList, leaseOf, leasesMax, readLeases, secondsLeft } from './store';

/** How many keys are listed per lease. The rest are shown as a count. */
const keysShown = 3;

/** Loaded on first use, to keep the first load of the dashboard small. */
const readCoordination = async () => (await import('./locks')).readCoordination();

/** Opens the dialog that revokes a lease. */
type End = (revocation: Revocation) => void;

const typedPart = signal('');

export function Leases() {
  const [part, setPart] = useState(typedPart.peek());
  const [progress, setProgress] = useState<readonly [done: number, all: number]>([0, 0]);
  const read = async () => ({ ...(await readLeases(part, (done, count) => setProgress([done, count]))), part });
  const [all, locks] = [usePolled(read, part), usePolled(readCoordination)];
  const refresh = () => {
    all.refresh();
    locks.refresh();
  };
  const end: End = (revocation) => showConfirmation(revokeDialog(revocation, refresh));
  const { lists = [], services = [], clients, isAll = true, readMs = 0 } = locks.data ?? {};
  const refusal = all.error || locks.error;
  return (
    <div class="page leases">
      <header>
        <h1>{t('Leases and locks')}</h1>
        <span class="quiet grow">{all.data !== undefined && t('{n} leases', { n: whole(all.data.total) })}</span>
        <TextInput
          type="search"
          text={typedPart}
          aria-label={t('Part of a lease ID')}
          placeholder={t('Part of a lease ID')}
          onChange={(event) => setPart(event.currentTarget.value)}
        />
      </header>
      {refusal !== '' && (
        <p class="bad">
          {refusal.includes('permission denied') &&
            `${t('Listing leases requires read permission for the keys of every lease.')} `}
          <code>{refusal}</code>
        </p>
      )}
      {lists.length > 0 && (
        <section>
          <Heading text={t('Holders and waiters')} readMs={readMs} />
          <table>
            <tbody>
              {lists.map((list) => (
                <WaitListRow key={list.name} list={list} clients={clients} end={end} />
              ))}
            </tbody>
          </table>
        </section>
      )}
      {!isAll && <p class="quiet">{t('Only some keys were searched for locks.')}</p>}
      {services.length > 0 && <Services services={services} readMs={readMs} />}
      {all.data?.part === part ? (
        <All found={all.data} isFiltered={part !== ''} end={end} />
      ) : (
        all.error === '' && <Reading done={progress[0]} all={progress[1]} />
      )}
    </div>
  );
}

const Heading = ({ text, readMs }: { text: string; readMs: number }) => (
  <div class="dated">
    <h2>{text}</h2>
    <Age readMs={readMs} />
  </div>
);

function Reading({ done, all }: { done: number; all: number }) {
  return (
    <div class="reading quiet">
      <span role="status">{all === 0 ? t('Loading leases') : t('Loading leases: {done} of {all}', { done, all })}</span>
      <meter value={all === 0 ? 0 : done / all} />
    </div>
  );
}

interface WaitListProps {
  readonly list: WaitList;
  readonly clients: Coordination['clients'] | undefined;
  readonly end: End;
}

function WaitListRow({ list: { name, holders, waiting, more, items, behind }, clients, end }: WaitListProps) {
  const clientOf = ({ lease }: Contender) => {
    const { user = '', address = '' } = clients?.get(lease) ?? {};
    return visibleText([user, address].filter(Boolean).join(' @ '));
  };
  return (
    <tr>
      <th scope="row" class="mono">
        {visibleText(name)}
      </th>
      <td>
        <div class="queue">
          {holders.map((contender) => (
            <Fragment key={contender.since}>
              <b>
                <Who contender={contender} />
                {contender.isUnknown && ` ${t('(may be waiting)')}`}
              </b>
              {clientOf(contender) !== '' && <span class="client">{clientOf(contender)}</span>}
            </Fragment>
          ))}
          {waiting.map((contender) => (
            <span key={contender.since} title={clientOf(contender)}>
              <Who contender={contender} />
            </span>
          ))}
          {more > 0 && t('{n} more', { n: whole(more) })}
          {behind !== undefined && (
            <span class="client">
              {holders.length === 0
                ? t('It waits for the key {key}.', { key: behind })
                : t('etcdctl and Go clients wait for the older key {key}.', { key: behind })}
            </span>
          )}
          {items !== undefined && <span>{t('{n} items waiting', { n: whole(items) })}</span>}
        </div>
      </td>
      <td class="number">
        {canChange.value &&
          items === undefined &&
          holders.map((holder) => (
            <div key={holder.since}>
              <button type="button" class="plain" onClick={() => end({ id: holder.lease, lock: { name, holder } })}>
                {t('Release')}
                {holders.length > 1 && ` ${holder.lease}`}…
              </button>
            </div>
          ))}
      </td>
    </tr>
  );
}

function Services({ services, readMs }: { services: readonly Service[]; readMs: number }) {
  return (
    <section>
      <Heading text={t('Services and their instances')} readMs={readMs} />
      <table>
        <tbody>
          {services.map(({ name, instances, more }) => (
            <tr key={name}>
              <th scope="row" class="mono">
                {visibleText(name)}
              </th>
              <td>
                <div class="queue">
                  {instances.map(({ address, metadata }, at) => (
                    <span key={at} title={metadata === null ? undefined : visibleText(JSON.stringify(metadata))}>
                      <bdi>{visibleText(address)}</bdi>
                    </span>
                  ))}
                  {more > 0 && t('{n} more', { n: whole(more) })}
                </div>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const Who = ({ contender: { who, since } }: { contender: Contender }) => (
  <>
    <bdi>{who}</bdi> <small>{agoOf(since)}</small>
  </>
);

function headingOf({ total, compared, leases }: LeaseList): string {
  const counts = { n: leases.length, compared: whole(compared), total: whole(total) };
  if (total <= leasesMax) return t('Leases by time remaining');
  return compared === total
    ? t('The {n} of {total} leases that expire first', counts)
    : t('The {n} that expire first in a sample of {compared} of {total} leases', counts);
}

function All({ found, isFiltered, end }: { found: LeaseList; isFiltered: boolean; end: End }) {
  const { total, leases } = found;
  return (
    <section>
      <Heading text={headingOf(found)} readMs={found.readMs} />
      {total === 0 && !isFiltered && (
        <div class="empty">
          <p>{t('There are no leases. Keys attached to a lease are deleted when it expires. To grant one:')}</p>
          <Command text="quoratectl lease grant 60" />
        </div>
      )}
      <table>
        <tbody>
          {leases.map((lease) => (
            <LeaseRow key={lease.id} lease={lease} end={end} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** Reads a TTL again as often as clients renew it. A long list is read too rarely, so its leases would seem to expire. */
function useRenewals(listed: Lease): Lease {
  const [own, setOwn] = useState(listed);
  const newest = own.readMs > listed.readMs ? own : listed;
  const isOld = newest.ttl >= 0 && performance.now() - newest.readMs > Math.max(1000, (1000 * listed.granted) / 3);
  useEffect(() => {
    // The page reports a failed read of the list, and the next one ends this state.
    if (isOld) leaseOf(decimalOf(listed.id), false).then(setOwn, () => {});
  }, [isOld, newest]);
  return newest;
}

function LeaseRow({ lease, end }: { lease: Lease; end: End }) {
  const { id, granted, keys } = lease;
  const left = secondsLeft(useRenewals(lease));
  return (
    <tr>
      <th scope="row" class="mono">
        {id}
      </th>
      <td class="mono">
        {keys === undefined ? (
          <span class="quiet">{t('You do not have permission to read this.')}</span>
        ) : (
          <Attached keys={keys} />
        )}
      </td>
      <td class="time">
        <meter value={granted === 0 ? 0 : left / granted} />
      </td>
      <td class="number">{t('{n} of {all} s', { n: left, all: granted })}</td>
      <td class="number">
        {canChange.value && (
          <button type="button" class="plain" onClick={() => end({ id })}>
            {t('Revoke')}…
          </button>
        )}
      </td>
    </tr>
  );
}

function Attached({ keys }: { keys: readonly Uint8Array[] }) {
  return (
    <div class="acts">
      {keys.length === 0 && <span class="quiet">{t('no keys')}</span>}
      {keys
        .slice(0, keysShown)
        .map(shownKey)
        .map((key) => (
          <a key={key} href={linkTo('keys', key)}>
            {key}
          </a>
        ))}
      {keys.length > keysShown && <span class="quiet">{t('and {n} more', { n: keys.length - keysShown })}</span>}
    </div>
  );
}
