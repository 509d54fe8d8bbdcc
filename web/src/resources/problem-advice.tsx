import type { Problem } from '../api/types.ts';
import { linkTo } from '../lib/route.ts';
import { CodeSpans } from '../ui/code-spans.tsx';
import { groupsLink } from './groups.tsx';

interface Subject {
  readonly kind: string;
  readonly id?: string | undefined;
}

/** The pages that show more of a problem or can end it, by their titles. */
function placesOf(
  { code, action, connection, groupId, related, address, consumer }: Problem,
  { kind, id }: Subject,
): readonly (readonly [string, string])[] {
  const places: [string, string][] = [];
  if (connection) places.push(['Open the connection', linkTo('connections', connection.id)]);
  // For these codes, `consumer` is a client id, which is also the name of the client's connections.
  const isNamed = (code === 'messages-dropped' || code === 'partition-blocked') && Boolean(consumer);
  const search = isNamed ? consumer : address;
  if (search && !connection) places.push(['Open its connections', linkTo('connections', '', { search })]);
  if (related) places.push(['Open the subscription', linkTo(related.kind, related.id)]);
  if (id === undefined) return places;
  if (code === 'group-blocked') places.push(['Open the group', groupsLink({ kind, id }, groupId)]);
  if (action === 'move-message' || code === 'group-header-missing')
    places.push(['Open its messages', linkTo(kind, id, { tab: 'messages' })]);
  // A message that keeps coming back is nearly always with a consumer.
  if (action === 'move-message')
    places.push(['Open those in flight', linkTo(kind, id, { tab: 'messages', state: 'in-flight' })]);
  if (action === 'reset-offsets') places.push(['Open its offsets', linkTo(kind, id)]);
  return places;
}

/** What to do about a problem, with links to the pages where it can be done. */
export function ProblemAdvice({
  problem,
  resource,
}: {
  readonly problem: Problem;
  readonly resource: Subject;
}) {
  const places = placesOf(problem, resource).filter(([, href]) => href !== location.hash);
  return (
    <>
      <CodeSpans text={problem.advice ?? ''} />
      {places.map(([title, href], index) => (
        <span key={title}>
          {index === 0 ? ' ' : ' · '}
          <a href={href}>{title}</a>
        </span>
      ))}
    </>
  );
}
