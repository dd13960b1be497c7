/** What has happened to the cluster, as this member saw it. */
import type { ClusterEvent } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { usePolled } from '../api/polled';
import { type Text, t } from '../app/texts';
import { duration } from '../components/format';
import { newestSecond } from '../live/time-series';

const shownMax = 12;
const sentences: Readonly<Record<ClusterEvent['kind'], Text>> = {
  leads: '{about} took the lead.',
  leaderless: 'There was no leader.',
  added: '{about} was added.',
  votes: '{about} got a vote.',
  removed: '{about} was removed.',
  alarm: 'The alarm {about} was raised.',
  disarmed: 'The alarm {about} was disarmed.',
  compacted: 'The history before revision {about} was forgotten.',
};

export function Events() {
  const { events = [] } = usePolled(() => fetchJson<{ events: readonly ClusterEvent[] }>('quorate/events')).data ?? {};
  if (events.length === 0) return null;
  return (
    <section>
      <h2>{t('What happened')}</h2>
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
    </section>
  );
}
