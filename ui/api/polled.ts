/** A hook that polls while the page is visible. */
import { useEffect, useState } from 'preact/hooks';
import { errorMessage } from './errors';

const pauseMs = 3000;
/** The pause between polls, as a multiple of the response time, so that expensive requests are made less often. */
const pauseFactor = 10;
const pauseMsMax = 20_000;

/** Polls `read`, and restarts when `subject` changes. `refresh` polls immediately. */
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
    const poll = async () => {
      if (isOver) return;
      const beganMs = performance.now();
      if (!document.hidden) await read().then(take, (cause) => setError(errorMessage(cause)));
      setTimeout(poll, Math.min(pauseMsMax, pauseMs + pauseFactor * (performance.now() - beganMs)));
    };
    void poll();
    return () => {
      isOver = true;
    };
  }, [subject, round]);
  return { data, error, refresh: () => setRound((last) => last + 1) };
}
