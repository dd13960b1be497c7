/** The events page: the cluster events that this member has seen. */
import type { ClusterEvent } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { usePolled } from '../api/polled';
import { type Text, t } from '../app/texts';
import { duration } from '../components/format';
import { CutShort } from '../components/list-notes';
import { newestSecond } from '../live/time-series';

const shownMax = 12;
const sentences: Readonly<Record<ClusterEvent['kind'], Text>> = {
  leads: '{about} became the leader.',
  leaderless: 'The cluster had no leader.',
  added: '{about} was added.',
  votes: '{about} was promoted.',
  removed: '{about} was removed.',
  alarm: 'Alarm {about} was raised.',
  disarmed: 'Alarm {about} was disarmed.',
  compacted: 'The history was compacted to revision {about}.',
};

export function Events() {
  const { events = [] } = usePolled(() => fetchJson<{ events: readonly ClusterEvent[] }>('quorate/events')).data ?? {};
  if (events.length === 0) return null;
  return (
    <section>
      <h2>{t('Events')}</h2>
      <table>
        <tbody>
          {events.slice(0, shownMax).map(({ second, kind, about }) => (
            <tr key={`${second} ${kind} ${about}`}>
              <td class="time quiet" title={new Date(second * 1000).toLocaleString()}>
                {t('{time} ago', { time: duration(newestSecond.value - second) })}
              </td>
              <td>{t(sentences[kind], { about })}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <CutShort shown={shownMax} all={events.length} mayHaveMore />
    </section>
  );
}
