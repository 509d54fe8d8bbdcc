/* What a route does with its backlog. */
import type { Resource } from '../../script.ts';
import { asDeadLetter, assume, convert, firstOf, through, type Copy } from '../copy.ts';
import { bridgeKey } from '../kinds/mqtt.ts';
import type { Model } from '../model.ts';
import { isCapped } from '../capped.ts';
import { waitsForQuota } from '../quota.ts';
import { passesAttributes, passesContent } from './filter.ts';
import { asRead, asWritten } from './form.ts';
import { boundedQueues, isFedOnlyBy, lacksRoom } from './room.ts';
import { decodeRecord } from './schemas.ts';

const HOPS_MAX = 16;
/** The resource that stands for the registered schemas. */
export const REGISTRY = 'route-schemas_0';

/** Where a route's backlog is: in its source if that is a queue, and otherwise with the route. */
export function backlogHolder(route: Resource, model: Model): Resource {
  return model.has(route.from) && model.kind(route.from).role === 'queue' ? model.get(route.from) : route;
}

/** The message for the target, or why there is none. */
function plan(route: Resource, read: Copy, model: Model): Copy | 'filtered' | 'dead' {
  const { decode, standardJson = false, followsKey } = route.route ?? {};
  if (!passesAttributes(route, read)) return 'filtered';
  const copy = decode ? decodeRecord(read, standardJson) : read;
  const isRegistered: boolean = model.has(REGISTRY);
  assume(copy === read || isRegistered, 'the schemas are registered');
  assume(!decode || read.hops < HOPS_MAX, 'a loop decodes nothing');
  if (copy === undefined) return 'dead';
  const passes = passesContent(route, copy);
  if (passes === false) return 'filtered';
  if (passes === undefined || copy.hops >= HOPS_MAX) return 'dead';
  assume(!followsKey || copy.key === bridgeKey(route.to!), 'the key names the target');
  const isCopied = model.kind(route.from!).role !== 'queue';
  const isNew = route.key !== undefined && route.route?.keys !== undefined;
  const isDirect = copy.copiedBetween?.at(-1) === route.from && copy.diedIn === undefined;
  const topics = isDirect ? copy.copiedBetween! : [route.from!];
  // The target has had this message, so it would be an echo.
  if (isCopied && !isNew && topics.includes(route.to!)) return 'filtered';
  const moved: Copy = {
    ...through(through(asWritten(route, copy, model), route.name), read.key),
    copiedBetween: isCopied && !isNew ? [...topics, route.to!] : undefined,
    hops: copy.hops + 1,
    diedIn: undefined,
    forwards: undefined,
    rank: undefined,
    committedBy: undefined,
  };
  return moved;
}

function move(route: Resource, stored: Copy, model: Model): void {
  const read = asRead(stored);
  const moved = plan(route, read, model);
  if (moved === 'filtered') return;
  if (moved === 'dead' || model.refuses(route.to!, moved)) {
    const letter = {
      ...asDeadLetter(convert(read, 'native')),
      hops: read.hops + 1,
      carried: undefined,
      ttlMinutes: undefined,
    };
    model.store(model.get(model.childOf(route)), letter);
  } else if (model.kind(route.from!).role === 'log') {
    // A log's backlog does not show a record that the route has yet to read.
    model.visibly(() => model.publish(route.to!, moved));
  } else model.publish(route.to!, moved);
}

/** Moves messages until a queue is full. */
function moveWhatFits(route: Resource, holder: Resource, model: Model): void {
  const backlog = model.ready(holder);
  if (backlog.length === 0) return;
  if (waitsForQuota(model.get(route.to), isCapped({ name: route.from! }), model)) return;
  const bounded = boundedQueues(route, model);
  assume(
    !bounded.some(({ name }) => model.emptied.has(name)),
    'no message arrives in a bounded queue while others leave it',
  );
  for (const [i, copy] of backlog.entries()) {
    const full = bounded.find((queue) => lacksRoom(queue, model));
    if (full === undefined) {
      model.take(holder, (one) => one === copy);
      move(route, copy, model);
      continue;
    }
    assume(isFedOnlyBy(route, full, model) && model.movers(full).length === 0, 'nothing competes for room');
    assume(
      backlog.every((one) => one.key === copy.key && typeof plan(route, asRead(one), model) === 'object') &&
        backlog.every(({ body }) => !body?.includes('dots>')) &&
        (i === 0 || firstOf(backlog, i).every((one, at) => one === backlog[at])),
      'it is known which messages wait',
    );
    return;
  }
}

export function runRoute(route: Resource, model: Model): void {
  const holder = backlogHolder(route, model);
  assume(!model.copies(holder).some((copy) => copy.isAliased), 'a routed message has no tags of an alias');
  assume(
    model.copies(holder).every((copy) => !copy.ttlMinutes || copy.storedAt === model.now),
    'an expiry has not begun to run',
  );
  if (model.has(route.to) && !route.route?.paused) moveWhatFits(route, holder, model);
  if (model.ready(holder).length > 0) model.update(holder, () => ({ deliveries: undefined }));
}
