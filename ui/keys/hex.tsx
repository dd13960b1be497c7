/** A hex dump. Lines never wrap: they have sixteen bytes, or eight if the view is narrow. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { t } from '../app/texts';
import { size } from '../components/format';

/** Rendering more bytes would make the page slow. */
const bytesMax = 32 << 10;
/** The width needed for sixteen bytes per line, including the offset and a scroll bar. */
const widePx = 570;

export function Hex({ value }: { value: Uint8Array }) {
  const element = useRef<HTMLElement>(null);
  const [inLine, setInLine] = useState(16);
  useLayoutEffect(() => {
    const fit = () => setInLine((element.current?.offsetWidth ?? widePx) >= widePx ? 16 : 8);
    const observer = new ResizeObserver(fit);
    if (element.current !== null) observer.observe(element.current);
    fit();
    return () => observer.disconnect();
  }, []);
  const offsets = Array.from({ length: Math.ceil(Math.min(value.length, bytesMax) / inLine) }, (_, i) => i * inLine);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it.
    <section ref={element} class="text hex" aria-label={t('Value')} tabIndex={0}>
      {offsets.map((offset) => {
        const part = [...value.subarray(offset, offset + inLine)];
        const digits = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
        return (
          <div key={offset} data-line={offset.toString(16).padStart(4, '0')}>
            <span>
              <span class="name">{digits.padEnd(inLine * 3 + 1)}</span>
              {part.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join('')}
            </span>
          </div>
        );
      })}
      {value.length > bytesMax && <p class="quiet">{t('{n} more', { n: size(value.length - bytesMax) })}</p>}
    </section>
  );
}
