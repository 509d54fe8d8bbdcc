import { useEffect, useState } from 'preact/hooks';
import { liveEvents, type Message } from './api.js';
import { Failure } from './failure.js';
import { Messages } from './messages.js';

const SHOWN_MAX = 200;

/** Live events as they come; nothing of before. */
export function LivePage() {
  const [pattern, setPattern] = useState('>');
  const [listening, setListening] = useState('');
  const [events, setEvents] = useState<readonly Message[]>([]);
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    if (listening === '') return;
    const leaving = new AbortController();
    const listen = async (): Promise<void> => {
      for await (const event of liveEvents(listening, leaving.signal))
        setEvents((before) => [event, ...before.slice(0, SHOWN_MAX - 1)]);
    };
    listen().catch((failure: unknown) => {
      if (leaving.signal.aborted) return;
      setError(failure);
      setListening('');
    });
    return () => leaving.abort();
  }, [listening]);
  return (
    <section>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setError(undefined);
          setListening(listening === '' ? pattern : '');
        }}
      >
        <label>
          Channel or pattern{' '}
          <input
            value={pattern}
            disabled={listening !== ''}
            onInput={(event) => setPattern(event.currentTarget.value)}
            required
          />
        </label>{' '}
        <button type="submit">{listening === '' ? 'Listen' : 'Stop'}</button>
      </form>
      <Failure error={error} />
      <Messages
        messages={events}
        none={
          listening === ''
            ? 'Shows the native API’s events as they are published. These events are not stored.'
            : 'Waiting for events…'
        }
      />
    </section>
  );
}
