import { useEffect, useState } from 'preact/hooks';
import { liveEvents } from '../api/client.js';
import type { LogEvent } from '../api/types.js';
import { EventTable } from '../messages/events.js';
import { Card, PageHeader } from '../ui/layout.js';
import { Empty, Failure } from '../ui/states.js';
import { SendCommand } from './endpoints.js';

const SHOWN_MAX = 200;

export function LivePage({ channel = '>' }: { readonly channel: string | undefined }) {
  const [pattern, setPattern] = useState(channel);
  const [isListening, setListening] = useState(false);
  const [events, setEvents] = useState<readonly LogEvent[]>([]);
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    if (!isListening) return;
    const stop = new AbortController();
    const listen = async (): Promise<void> => {
      for await (const event of liveEvents(pattern, stop.signal))
        setEvents((before) => [event, ...before.slice(0, SHOWN_MAX - 1)]);
      setListening(false);
    };
    listen().catch((failure: unknown) => {
      if (stop.signal.aborted) return;
      setError(failure);
      setListening(false);
    });
    return () => stop.abort();
  }, [isListening]);
  const toggle = (event: Event): void => {
    event.preventDefault();
    setError(undefined);
    setListening(!isListening);
  };
  return (
    <>
      <PageHeader
        title="Live events"
        about="The native API’s events, as they are published. They are not stored."
      />
      <Card>
        <form class="toolbar" onSubmit={toggle}>
          <label class="row">
            Channel or pattern
            <input
              value={pattern}
              required
              disabled={isListening}
              onInput={(event) => setPattern(event.currentTarget.value)}
            />
          </label>
          <button class="primary">{isListening ? 'Stop' : 'Listen'}</button>
        </form>
        <Failure error={error} />
        {events.length > 0 ? (
          <EventTable events={events} />
        ) : (
          <Empty icon="live" title={isListening ? 'Waiting for events…' : 'Not listening'}>
            <p>
              The pattern <code>&gt;</code> matches every channel. While you listen, publish an event:
            </p>
            <SendCommand channel="news" to="events" />
          </Empty>
        )}
      </Card>
    </>
  );
}
