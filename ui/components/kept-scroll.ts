import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

const tops = new Map<string, number>();

/** Returns the `ref` of a scrolling box, which then comes back where it was when its page was left. */
export function useKeptScroll(name: string): RefObject<HTMLDivElement | null> {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const element = box.current;
    element?.scrollTo(0, tops.get(name) ?? 0);
    element?.addEventListener('scroll', () => tops.set(name, element.scrollTop), { passive: true });
  }, []);
  return box;
}
