// Stores a batch whose copies need several journal entries. They may be millions, so only about one part of them is in memory at a time.
import type { Slice, Steps } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import { inParts, type PartWriter } from '../../kit/fan-out/part-writer.ts';
import { BUILT_PART, largestOf, partsOf, planBytesOf, planOf } from '../../kit/fan-out/parts.ts';
import { Targets } from '../../kit/fan-out/targets.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { findEntity, type Entity } from '../entities/entity.ts';
import { entityNotFound } from '../errors.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import type { Sending } from './outgoing.ts';
import type { Routed, Router } from './router.ts';

/** The router stops after the message that makes more copies than this. */
export const ROUTED_COPIES_MAX = 5_000;

export interface Sent {
  /** 0 for a message that a topic has copied at once, which nobody can ask for by its number. */
  readonly sequence: number;
  /** It was dropped, and `sequence` is its original's. */
  readonly duplicate?: boolean;
}

export interface WideSend {
  readonly broker: Broker;
  readonly entity: Entity;
  readonly messages: readonly ServiceBusMessage[];
  readonly sending: Sending;
  /** The copies of the first messages. */
  readonly first: Routed;
}

/** Routes the batch twice: once to learn what it will store, so that it can be admitted as a whole, and once to store it. */
export async function storeWide(
  context: ServerContext,
  router: Router,
  send: WideSend,
  slice: Slice,
): Promise<Sent[]> {
  const { broker, entity, messages, sending, first } = send;
  const sizes = await slice.run(measure(router.quiet(), send));
  const admission = {
    ...sizes,
    options: { form: 'send', allOrNothing: true },
    needsAllQueues: false,
  } as const;
  return inParts(context, broker, admission, async (writer) => {
    const sent: Sent[] = [];
    for (let routed = first; ;) {
      const outcomes = await writeParts(context, { writer, entity, routed }, slice);
      for (const place of routed.places) {
        const outcome = outcomes[place];
        if (outcome?.ok === false) throw outcome.error;
        sent.push(outcome ?? { sequence: 0 });
      }
      if (sent.length === messages.length) return sent;
      const now = context.clock.now();
      routed = await slice.run(
        router.route(entity, messages.slice(sent.length), { ...sending, now }, ROUTED_COPIES_MAX),
      );
    }
  });
}

function* measure(
  router: Router,
  { broker, entity, messages, sending, first }: WideSend,
): Steps<{ readonly targets: Targets; readonly planBytes: number; readonly partBytes: number }> {
  const targets = new Targets(broker);
  let planBytes = 0;
  let partBytes = 0;
  for (let routed = first, count = first.places.length; ; count += routed.places.length) {
    const copies = planOf(routed.sends);
    for (const copy of copies) targets.addCopy(copy);
    planBytes = Math.max(planBytes, planBytesOf(copies));
    partBytes = Math.max(partBytes, largestOf(partsOf(copies, BUILT_PART)));
    if (count === messages.length) return { targets, planBytes, partBytes };
    yield;
    routed = yield* router.route(entity, messages.slice(count), sending, ROUTED_COPIES_MAX);
  }
}

/** A copy is refused only if its subscription has been deleted. */
async function writeParts(
  { ownBroker }: ServerContext,
  {
    writer,
    entity,
    routed,
  }: { readonly writer: PartWriter; readonly entity: Entity; readonly routed: Routed },
  slice: Slice,
): Promise<readonly SendOutcome[]> {
  const outcomes: SendOutcome[] = [];
  for (const { from, to } of partsOf(planOf(routed.sends), BUILT_PART)) {
    if (slice.isSpent()) await slice.next();
    if (findEntity(ownBroker.registry, entity.key)?.id !== entity.id) throw entityNotFound(entity.path);
    for (const outcome of await writer.write(routed.sends.slice(from, to), [], 'earlier'))
      outcomes.push(outcome);
  }
  return outcomes;
}
