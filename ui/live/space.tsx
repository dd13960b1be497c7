/** Shows the database size against the quota, with a forecast of when it will be full. */
import { quotaUsedBytesOf } from '../../src/diagnosis/vitals';
import { leader, ownMember } from '../api/cluster';
import { t } from '../app/texts';
import { duration, size, sizeParts } from '../components/format';
import { type Forecast, forecastOf } from './forecast';
import { minutesOf } from './time-series';

const width = 304;
const height = 92;
const quotaY = 18;
/** The x position of the current time. The history fills the left third of the chart. */
const nowX = 102;
const yearSeconds = 365 * 86_400;

export function Space() {
  const member = leader.value?.view == null ? ownMember.value : leader.value;
  if (!member?.view) return null;
  const { sizeBytes, quotaBytes, inUseBytes } = member.view;
  const usedBytes = quotaUsedBytesOf(member.view);
  const forecast = forecastOf(minutesOf(member.id), usedBytes, quotaBytes);
  const [amount, unit] = sizeParts(usedBytes);
  return (
    <section class="space">
      <div class="head">
        <h2>{t('Space')}</h2>
        <span class="quiet grow" />
        <span class="quiet">
          <b>{amount}</b> {quotaBytes === null ? unit : t('{unit} of {quota}', { unit, quota: size(quotaBytes) })}
        </span>
      </div>
      {quotaBytes !== null && (
        <Plot minutes={minutesOf(member.id)} sizeBytes={sizeBytes} quotaBytes={quotaBytes} forecast={forecast} />
      )}
      <p class="quiet">{forecastText(forecast, sizeBytes - inUseBytes)}</p>
    </section>
  );
}

function forecastText(forecast: Forecast | undefined, freeBytes: number): string {
  const free = freeBytes > 1 << 20 ? ` ${t('{size} is free and will be reused.', { size: size(freeBytes) })}` : '';
  if (forecast === undefined) return t('A growth estimate needs ten minutes of data.') + free;
  if (forecast.bytesPerDay <= 1024) return t('The database is not growing.') + free;
  return (
    t('Growing by {size} per day, based on the last {time}.', {
      size: size(forecast.bytesPerDay),
      time: duration(forecast.measuredSeconds),
    }) + free
  );
}

interface PlotProps {
  readonly minutes: readonly (number | null)[];
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  readonly forecast: Forecast | undefined;
}

function Plot({ minutes, sizeBytes, quotaBytes, forecast }: PlotProps) {
  const y = (bytes: number) => height - 1 - (Math.min(bytes, quotaBytes) / quotaBytes) * (height - 1 - quotaY);
  const points = minutes.flatMap((value, at) =>
    value === null ? [] : [`${((at / Math.max(1, minutes.length - 1)) * nowX).toFixed(1)} ${y(value).toFixed(1)}`],
  );
  const line = `M${[...points, `${nowX} ${y(sizeBytes).toFixed(1)}`].join('L')}`;
  const seconds = forecast?.fullInSeconds;
  const isSoon = seconds !== undefined && seconds < yearSeconds;
  return (
    <svg
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={isSoon ? t('full in {time}', { time: duration(seconds) }) : t('Space')}
    >
      <path class="filled" d={`${line}V${height}H0Z`} />
      <path class="sized" d={line} />
      <line class="quota" x1="0" x2={width} y1={quotaY} y2={quotaY} />
      <text x="5" y="12">
        {t('quota')}
      </text>
      <line class="today" x1={nowX} x2={nowX} y1={quotaY} y2={height} />
      <text x={nowX + 5} y={height - 7}>
        {t('now')}
      </text>
      {seconds !== undefined && (
        <>
          <line
            class="ahead"
            x1={nowX}
            y1={y(sizeBytes)}
            x2={isSoon ? width - 36 : width}
            y2={isSoon ? quotaY : y(sizeBytes) - 6}
          />
          {isSoon && <circle cx={width - 36} cy={quotaY} r="3.5" />}
          <text x={width - 5} y="12" text-anchor="end">
            {isSoon ? t('full in {time}', { time: duration(seconds) }) : t('not full within a year')}
          </text>
        </>
      )}
    </svg>
  );
}
