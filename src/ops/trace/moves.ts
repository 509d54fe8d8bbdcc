import type { TracedEvent } from './slot.ts';

/**
 * A route or an operator moves a message to a topic by publishing it there, and learns its new id only afterwards. This gives that
 * publish the source which the later `moved` event names, so that the journey is one tree.
 */
export function withMovesLinked(journey: readonly TracedEvent[]): readonly TracedEvent[] {
  const events = [...journey];
  /** By id: the index of the latest publish that has no source. */
  const publishes = new Map<string, number>();
  for (const [i, { event, messageId, source, parentId, target }] of journey.entries()) {
    if (event === 'published' && source === undefined) publishes.set(messageId, i);
    if (event !== 'moved' || source === undefined || target !== undefined) continue;
    const at = publishes.get(messageId) ?? -1;
    const published = journey[at];
    // A message that keeps its id may have been stored without a second publish.
    if (published === undefined || (parentId === messageId && published.resource !== journey[i]?.resource))
      continue;
    events[at] = { ...published, source, parentId };
    publishes.delete(messageId);
  }
  return events;
}

/** Leaves out the `moved` events at a move's target whose source an earlier event of that copy already names. */
export function withoutMoveLinks(journey: readonly TracedEvent[]): readonly TracedEvent[] {
  const linked = new Set<string>();
  return journey.filter(({ event, resource, messageId, source, target }) => {
    if (source === undefined) return true;
    const link = `${source} ${resource} ${messageId}`;
    if (event === 'moved' && target === undefined && linked.has(link)) return false;
    linked.add(link);
    return true;
  });
}
