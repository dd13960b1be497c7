/** The logo, drawn from live data: one bar per member, as tall as its log. The leader's bar has the accent colour. */
import { cluster, leader } from '../api/cluster';

const membersMax = 7;

export function Logo({ size, isPlain = false }: { size: number; isPlain?: boolean }) {
  const members = (cluster.value?.members ?? []).slice(0, membersMax);
  const count = Math.max(members.length, 1);
  const pitch = 22 / count;
  const committed = leader.value?.view?.committed ?? 0;
  return (
    <svg class="mark" width={size} height={size} viewBox="0 0 24 24" aria-hidden="true">
      {members.map(({ id, state }, at) => {
        const leads = id === leader.value?.id;
        const match = leader.value?.view?.followers.find((each) => each.id === id)?.match ?? committed;
        const top = leads ? 2 : 6 + 12 * Math.min(1, Math.max(0, committed - match) / 5000);
        const [x, width] = [1 + at * pitch + pitch * 0.12, pitch * 0.76];
        if (state === 'silent') return <rect key={id} class="gone" x={x + 0.5} y="6.5" width={width - 1} height="15" />;
        return (
          <rect
            key={id}
            class={isPlain ? 'plain' : leads ? 'leads' : ''}
            x={x}
            y={top}
            width={width}
            height={22 - top}
          />
        );
      })}
    </svg>
  );
}
