/** A hook that polls while the page is visible. */
import { useEffect, useState } from 'preact/hooks';
import { errorMessage, isDenial } from './errors';
import { pauseFor } from './pause';

const pauseMs = 3000;
/** The pause between polls, as a multiple of the response time, so that expensive requests are made less often. */
const pauseFactor = 10;
const pauseMsMax = 20_000;

/**
 * Polls `read`, and restarts when `subject` changes. `refresh` polls immediately, and so does a return to the tab or of
 * the member. `error` is that of the latest poll, and `Refusal` shows it. The last data stays, unless access is denied.
 */
export function usePolled<T>(read: () => Promise<T>, subject = '') {
  const [data, setData] = useState<T | undefined>(undefined);
  const [error, setError] = useState('');
  const [round, setRound] = useState(0);
  useEffect(() => {
    let isOver = false;
    const take = (answer: T) => {
      if (isOver) return;
      setData(answer);
      setError('');
    };
    const fail = (cause: unknown) => {
      if (isOver) return;
      if (isDenial(errorMessage(cause))) setData(undefined);
      setError(errorMessage(cause));
    };
    const poll = async () => {
      while (!isOver) {
        const beganMs = performance.now();
        if (!document.hidden) await read().then(take, fail);
        await pauseFor(Math.min(pauseMsMax, pauseMs + pauseFactor * (performance.now() - beganMs)));
      }
    };
    void poll();
    return () => {
      isOver = true;
    };
  }, [subject, round]);
  return { data, error, refresh: () => setRound((last) => last + 1) };
}
