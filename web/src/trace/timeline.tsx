import type { Trace, Waiting } from '../api/types.ts';
import { duration, moment, plural } from '../lib/format.ts';
import { Card, Mark } from '../ui/layout.tsx';
import { EventDetails, WaitDetails } from './details.tsx';
import { lanesOf, toneOf, type Lane } from './journey.ts';
import { ResourceLink } from './resource-link.tsx';

const INDENT_LEVELS_MAX = 4;

/** A message's journey: a lane for each resource, with its events on a common time axis and then why the message waits there. */
export function Timeline({ trace: { events, waiting = [] } }: { readonly trace: Trace }) {
  const start = events[0]?.at ?? 0;
  const span = (events.at(-1)?.at ?? 0) - start;
  const lanes = lanesOf(events);
  const summary = `Started ${moment(start)} · ${plural(events.length, 'event')} in ${duration(span)}`;
  return (
    <Card title="Timeline" aside={<span class="muted">{summary}</span>}>
      <ol class="timeline">
        {lanes.map((lane) => (
          <LaneView
            key={`${lane.instance ?? ''} ${lane.resource} ${lane.messageId}`}
            lane={lane}
            waiting={waiting.filter(
              (wait) =>
                wait.resource === lane.resource &&
                wait.messageId === lane.messageId &&
                wait.instance === lane.instance,
            )}
            start={start}
            span={Math.max(1, span)}
          />
        ))}
      </ol>
    </Card>
  );
}

function LaneView({
  lane,
  waiting,
  start,
  span,
}: {
  readonly lane: Lane;
  readonly waiting: readonly Waiting[];
  readonly start: number;
  readonly span: number;
}) {
  const share = (ms: number): string => `${(ms / span) * 100}%`;
  return (
    <li>
      <div class="lane" style={{ '--depth': String(Math.min(lane.depth, INDENT_LEVELS_MAX)) }}>
        <Mark of={{ channel: lane.resource }}>
          <ResourceLink events={lane.events} />
        </Mark>
        <small>{lane.messageId}</small>
        {lane.instance !== undefined && <small>number {lane.instance} with this id</small>}
      </div>
      <ol>
        {lane.events.map((event, index) => {
          const previous = lane.events[index - 1]?.at ?? event.at;
          return (
            <li key={index}>
              <span>
                <span class={`badge ${toneOf(event)}`}>{event.event}</span>
              </span>
              <EventDetails event={event} />
              <span class={`track ${toneOf(event)}`} aria-hidden="true">
                <i style={{ left: share(previous - start), width: share(event.at - previous) }} />
              </span>
              <time class="muted">+{duration(event.at - start)}</time>
            </li>
          );
        })}
        {waiting.map((wait, index) => (
          <li key={`wait ${index}`} class="wait">
            <span>
              <span class={`badge ${wait.isStuck ? 'warning' : 'info'}`}>
                {wait.isStuck ? 'stuck' : 'waiting'}
              </span>
            </span>
            <WaitDetails wait={wait} />
          </li>
        ))}
      </ol>
    </li>
  );
}
