/** The cluster events that this member has seen. They are on the members page, and `#/members/events` shows them all. */
import { useEffect, useRef } from 'preact/hooks';
import type { ClusterEvent } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { cluster } from '../api/cluster';
import { nameOf } from '../api/membership';
import { usePolled } from '../api/polled';
import { linkTo, route } from '../app/route';
import { type Text, t } from '../app/texts';
import { duration } from '../components/format';
import { newestSecond } from '../live/time-series';

const shownMax = 12;
const sentences: Readonly<Record<ClusterEvent['kind'], Text>> = {
  leads: '{about} became the leader.',
  leaderless: 'This member had no leader.',
  added: '{about} was added.',
  votes: '{about} was promoted.',
  removed: '{about} was removed.',
  alarm: 'Alarm {about} was raised.',
  disarmed: 'Alarm {about} was disarmed.',
  compacted: 'The history was compacted to revision {about}.',
};

/** An event names a member that has not started by its ID. */
function subjectOf({ kind, about }: ClusterEvent): string {
  const member = kind === 'compacted' ? undefined : cluster.value?.members.find(({ id }) => id === about);
  return member === undefined ? about : nameOf(member);
}

export function Events() {
  const { events } = usePolled(() => fetchJson<{ events: readonly ClusterEvent[] }>('quorate/events')).data ?? {};
  const isLinked = route.value.param === 'events';
  const section = useRef<HTMLElement>(null);
  useEffect(() => {
    if (isLinked) section.current?.focus();
  }, [isLinked, events === undefined]);
  if (events === undefined) return null;
  const shown = isLinked ? events : events.slice(0, shownMax);
  return (
    <section class="events" tabIndex={-1} ref={section}>
      <h2>{t('Events')}</h2>
      {events.length === 0 && <p class="quiet">{t('This member has seen none since it started.')}</p>}
      <table>
        <tbody>
          {shown.map((event) => (
            <tr key={`${event.second} ${event.kind} ${event.about}`}>
              <td class="time quiet" title={new Date(event.second * 1000).toLocaleString()}>
                {t('{time} ago', { time: duration(newestSecond.value - event.second) })}
              </td>
              <td>{t(sentences[event.kind], { about: subjectOf(event) })}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {shown.length < events.length && <a href={linkTo('members', 'events')}>{t('Show all')}</a>}
    </section>
  );
}
