// A declared route without a `name` is named after its ends, so editing one of those renames it.
import type { Broker } from '../../core/broker-api.js';
import type { RouteDefinition } from './definition.js';
import { BATCH } from './endpoints.js';
import { findEndpoint, nameOf, sourceName } from './names.js';
import type { RouteParts } from './parts.js';
import { deadLetterQueueOf, ROUTE_KIND, type RouteRecord } from './records.js';
import { isEmpty } from '../../core/queue-state.js';

/** The declared routes in the store that have none of these names. */
export function undeclaredRoutes({ broker }: RouteParts, names: ReadonlySet<string>): readonly RouteRecord[] {
  return broker.registry
    .list<RouteRecord>(ROUTE_KIND)
    .flatMap(({ key, value }) => (value.isDeclared === true && !names.has(key) ? value : []));
}

/** The route that is `gone` from the configuration, and of which a new `definition` is an edit. `all` is the whole configuration. */
export function findPredecessor(
  parts: RouteParts,
  definition: RouteDefinition,
  all: readonly RouteDefinition[],
  gone: readonly RouteRecord[],
): RouteRecord | undefined {
  const { registry } = parts.broker;
  const isNew = (one: RouteDefinition): boolean => registry.get(ROUTE_KIND, nameOf(one)) === undefined;
  if (!isNew(definition)) return undefined;
  const sameSource = gone.filter((one) => hasSameSource(one.definition, definition));
  // A queue has only one route, whatever its name.
  const [first] = sameSource;
  if (first !== undefined && findEndpoint(parts, sourceName(parts, first))?.role === 'queue') return first;
  const sameTarget = gone.filter(
    ({ definition: old }) =>
      old.to === definition.to && !all.some((one) => hasSameSource(one, old) && isNew(one)),
  );
  const candidates = (sameSource.length > 0 ? sameSource : sameTarget).filter(
    ({ definition: { name, from, to } }) => name === nameOf({ from, to }),
  );
  // A wrong guess would give one route's backlog to another's target.
  return candidates.length === 1 ? candidates[0] : undefined;
}

function hasSameSource(a: RouteDefinition, b: RouteDefinition): boolean {
  return a.from === b.from && a.fromKind === b.fromKind;
}

/** Each move is atomic, so the next start finishes what a crash has interrupted. */
export async function moveDeadLetters(broker: Broker, fromRoute: string, toRoute: string): Promise<void> {
  const channel = deadLetterQueueOf(fromRoute);
  const target = deadLetterQueueOf(toRoute);
  if (broker.queueStats(channel) === undefined) return;
  await broker.change([{ do: 'create-queue', channel: target, settings: {}, ifMissing: true }]);
  for (;;) {
    const tokens = await broker.receive({
      channel,
      max: BATCH.messagesMax,
      maxBytes: BATCH.bytesMax,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      isIntermediary: true,
    });
    if (tokens.length === 0) break;
    await broker.settle({ tokens, settlement: { kind: 'move', channel: target }, durable: true });
  }
  await broker.refresh([channel]);
  const left = broker.queueStats(channel);
  if (left !== undefined && isEmpty(left)) await broker.change([{ do: 'delete-queue', channel }]);
}
