/* The intended differences from Mosquitto 2.0.20. Those of malformed packets, which no script sends, are in scripts/mqtt. */
import type { Difference, Outcome, View } from '../suite.ts';
import { differingObservers } from '../views.ts';
import { deliveriesIn, deliveryObservers, viewOfDeliveries, type Delivery } from './deliveries.ts';
import { FAULTS } from './session.ts';
import { ClientState, State } from './state.ts';
import {
  matches,
  MEMBERS,
  OVERLAPPING,
  WATCHED_TOPIC,
  WATCHER,
  type Filter,
  type Qos,
  type Step,
} from './steps.ts';

type Seen = Outcome<Step>;

/** Whether the step makes a will due that Mosquitto does not publish then. */
export function skipsWill(client: ClientState, step: Step): boolean {
  if (step.do === 'disconnect' && client.connection)
    return client.willAfter(step)?.delay === 'long' && client.expiryAfter(step) === 'none';
  if (step.do !== 'connect' || client.will === undefined) return false;
  return (client.will.delay !== undefined) === client.endsSession(step);
}

/** The clients that have taken such a step since their session began. */
function clientsThat(steps: readonly Step[], test: (client: ClientState, step: Step) => boolean): string[] {
  const state = new State();
  const names = new Set<string>();
  for (const step of steps) {
    const client = state.of(step.client);
    if (client.endsSession(step)) names.delete(step.client);
    if (client.allows(step) && test(client, step)) names.add(step.client);
    client.apply(step);
  }
  return [...names];
}

/** Whether only what these clients receive differs. */
function concernsOnly(outcome: Seen, names: readonly string[]): boolean {
  return differingObservers(outcome).every((observer) =>
    names.some(
      (name) =>
        observer.startsWith(`${name} got`) || (observer === 'Shared subscriptions' && MEMBERS.includes(name)),
    ),
  );
}

function mergeCopies({ steps, reference, polymq }: Seen): View {
  const step = steps.at(-1)!;
  // Both send a retained message once for each filter.
  if (step.do === 'subscribe') return reference;
  const copies = deliveriesIn(reference, OVERLAPPING);
  const isSame = (a: Delivery, b: Delivery): boolean => a.id === b.id && a.topic === b.topic;
  const merged = copies.flatMap((copy): Delivery[] => {
    const all = copies.filter((other) => isSame(copy, other));
    const qos = Math.max(...all.map((one) => one.qos)) as Qos;
    if (all.find((one) => one.qos === qos) !== copy) return [];
    // Mosquitto keeps no copy for a QoS 0 subscription, whose identifier Polymq's one copy still has.
    const kept =
      step.do === 'connect' ? deliveriesIn(polymq, OVERLAPPING).find((one) => isSame(copy, one)) : undefined;
    const ids = new Set([
      ...all.flatMap((one) => one.subscriptionIds ?? []),
      ...(kept?.subscriptionIds?.filter((id) => id % 10 === 0) ?? []),
    ]);
    return [{ ...copy, subscriptionIds: ids.size > 0 ? [...ids].sort((a, b) => a - b) : undefined }];
  });
  const pubrels = `${OVERLAPPING} got PUBREL`;
  return {
    ...reference,
    ...viewOfDeliveries(OVERLAPPING, merged),
    [pubrels]: [...new Set(reference[pubrels])],
  };
}

/** The messages that only Polymq has delivered to a client. */
function extraDeliveries({ steps, reference, polymq }: Seen): Delivery[] {
  return [WATCHER, ...new Set(steps.map(({ client }) => client))].flatMap((client) => {
    const others = deliveriesIn(reference, client);
    return deliveriesIn(polymq, client).filter(({ id }) => !others.some((one) => one.id === id));
  });
}

/** The ids of the wills that Mosquitto has skipped. */
function skippedWills(steps: readonly Step[]): number[] {
  const state = new State();
  return steps.flatMap((step) => {
    const client = state.of(step.client);
    const ids = skipsWill(client, step) ? [client.will!.id] : [];
    client.apply(step);
    return ids;
  });
}

function addWill({ steps, reference, polymq }: Seen): View {
  const [will, ...others] = deliveriesIn(polymq, WATCHER);
  const isSkipped = will && steps.at(-1)!.do === 'connect' && skippedWills(steps).includes(will.id);
  if (!isSkipped || others.length > 0 || deliveriesIn(reference, WATCHER).length > 0) return reference;
  const pubrels = will.qos === 2 ? [`m${will.id} on ${WATCHED_TOPIC}`] : [];
  return { ...reference, ...viewOfDeliveries(WATCHER, [will]), [`${WATCHER} got PUBREL`]: pubrels };
}

function withoutOwnWills({ steps, reference, polymq }: Seen): View {
  const step = steps.at(-1)!;
  if (step.do !== 'connect') return reference;
  const { client } = step;
  const endsSession = State.after(steps.slice(0, -1)).of(client).endsSession(step);
  const wills = steps.map((one) =>
    one.do === 'connect' && one.client === client ? one.will?.id : undefined,
  );
  const deliveries = deliveriesIn(reference, client).flatMap((one): Delivery[] => {
    if (!wills.includes(one.id) || one.samePacketId) return [one];
    const counterpart = deliveriesIn(polymq, client).find(({ id }) => id === one.id);
    return one.qos === 0 || endsSession ? [] : [{ ...one, dup: one.dup && counterpart?.dup }];
  });
  return { ...reference, ...viewOfDeliveries(client, deliveries) };
}

/** The ids of the messages that have expired. */
function expiredMessages(steps: readonly Step[]): number[] {
  const messages = steps.flatMap((step) => (step.do === 'publish' ? step.messages : []));
  return messages.filter(({ expiry }) => expiry === 'short').map(({ id }) => id);
}

/** Whether Mosquitto only lags behind for one of these clients, which has a Receive Maximum. */
function lagsBehind(outcome: Seen, names: readonly string[]): boolean {
  const { steps, reference, polymq } = outcome;
  const state = State.after(steps);
  const limited = names.filter((name) => state.of(name).connection?.receiveMaximum !== undefined);
  const isPart = (observer: string): boolean =>
    (reference[observer] ?? []).every((line) => polymq[observer]?.includes(line));
  const isLate = extraDeliveries(outcome).some(({ id }) => expiredMessages(steps).includes(id));
  return !isLate && concernsOnly(outcome, limited) && differingObservers(outcome).every(isPart);
}

/** Whether Mosquitto has only sent more to a client than its Receive Maximum allows. */
function exceedsLimit({ steps, reference, polymq }: Seen): boolean {
  const [, client] = /^(\w+): the Receive Maximum is exceeded$/.exec(reference[FAULTS]!.join()) ?? [];
  const rest = { steps, reference: { ...reference, [FAULTS]: [] }, polymq };
  const isPart = (observer: string): boolean =>
    (polymq[observer] ?? []).every((line) => reference[observer]?.includes(line));
  return client !== undefined && concernsOnly(rest, [client]) && differingObservers(rest).every(isPart);
}

/** The filters for which a client has changed an option by subscribing again, since its session began. */
function replacedFilters(steps: readonly Step[], name: string, option: keyof Filter): string[] {
  const client = new ClientState();
  let filters: string[] = [];
  for (const step of steps.filter((one) => one.client === name)) {
    if (client.endsSession(step)) filters = [];
    for (const one of step.do === 'subscribe' && client.allows(step) ? step.filters : []) {
      const earlier = client.subscriptions?.get(one.filter);
      if (earlier && earlier[option] !== one[option]) filters.push(one.filter);
    }
    client.apply(step);
  }
  return filters;
}

/** Whether the views agree apart from the retain flags and the clients' own messages that such filters match. */
function keepsOptions(outcome: Seen): boolean {
  const { steps, reference, polymq } = outcome;
  const isExplained = (name: string): boolean => {
    const isChanged = (option: keyof Filter, topic: string): boolean =>
      replacedFilters(steps, name, option).some((filter) => matches(filter, topic));
    const own = steps
      .filter(({ client }) => client === name)
      .flatMap((step) => ('messages' in step ? step.messages : 'will' in step ? step.will : undefined) ?? []);
    const isInDoubt = ({ id, topic }: Delivery): boolean =>
      own.some((one) => one.id === id && one.topic === topic) && isChanged('noLocal', topic);
    const [theirs, ours] = [reference, polymq].map((view) =>
      deliveriesIn(view, name)
        .filter((one) => !isInDoubt(one))
        .map(({ retain, ...one }) =>
          JSON.stringify([one, !isChanged('retainAsPublished', one.topic) && retain === true]),
        )
        .sort(),
    );
    const [fewer, more] = [theirs!, ours!].sort((a, b) => a.length - b.length);
    // Both options change which messages take the places of a Receive Maximum, for which others wait.
    const mayWait = State.after(steps).of(name).connection?.receiveMaximum !== undefined;
    const isDifferent = deliveryObservers(name).some((observer) =>
      differingObservers(outcome).includes(observer),
    );
    return (
      isDifferent &&
      fewer!.every((line) => more!.includes(line)) &&
      (mayWait || fewer!.length === more!.length)
    );
  };
  const hasReplaced = (name: string): boolean =>
    (['noLocal', 'retainAsPublished'] as const).some(
      (option) => replacedFilters(steps, name, option).length > 0,
    );
  const names = [...new Set(steps.map(({ client }) => client))];
  return concernsOnly(outcome, names.filter(hasReplaced).filter(isExplained));
}

const WILL_RULE = {
  reason:
    'A will is due when its delay has passed or its session ends, also at a take-over [MQTT-3.1.2-8, MQTT-3.1.4-3].',
  documented: 'Drops the will',
  page: 'test/compare/README.md',
};

export const DIFFERENCES: readonly Difference<Step>[] = [
  {
    name: 'overlapping subscriptions get one copy',
    reason: 'Section 3.3.4 allows one copy or one for each subscription, and Polymq has promised one.',
    documented: 'One copy, with the highest QoS and all subscription identifiers',
    rewrite: mergeCopies,
  },
  { name: 'the watcher gets a will that Mosquitto skips', ...WILL_RULE, rewrite: addWill },
  {
    name: 'Mosquitto sends a will to the connection that has ended',
    reason:
      'A will is published after its connection has closed [MQTT-3.1.2-8], so only a session that lasts gets it, as a new message.',
    documented: 'First tries the closing connection',
    page: 'test/compare/README.md',
    rewrite: withoutOwnWills,
  },
  {
    name: 'a client gets a will that Mosquitto skips',
    ...WILL_RULE,
    explains: (outcome) =>
      extraDeliveries(outcome).some(({ id }) => skippedWills(outcome.steps).includes(id)),
  },
  {
    name: 'Mosquitto gives up an expired QoS 2 exchange',
    reason: 'A message must not expire once its PUBLISH has been sent [MQTT-4.3.3-7].',
    documented: 'Abandons the exchange',
    page: 'test/compare/README.md',
    explains: (outcome) => {
      const { steps, reference, polymq } = outcome;
      const { do: kind, client } = steps.at(-1)!;
      const pubrels = `${client} got PUBREL`;
      const isResumed = (id: number): boolean =>
        extraDeliveries(outcome).some((one) => one.id === id && one.qos === 2 && one.dup) ||
        polymq[pubrels]!.some((line) => line.startsWith(`m${id} `) && !reference[pubrels]!.includes(line));
      return kind === 'connect' && concernsOnly(outcome, [client]) && expiredMessages(steps).some(isResumed);
    },
  },
  {
    name: 'Mosquitto stalls behind an expired message',
    reason:
      'It gives the free place in the Receive Maximum to an expired message, drops that, and does not send the next.',
    documented: 'Waits for the next acknowledgement or publish',
    page: 'test/compare/README.md',
    explains: (outcome) => {
      const { client } = outcome.steps.at(-1)!;
      return expiredMessages(outcome.steps).length > 0 && lagsBehind(outcome, [client]);
    },
  },
  {
    name: 'Mosquitto loses a place of the Receive Maximum',
    reason: 'A PUBREC with an error code frees its place (section 4.9).',
    documented: 'Keeps the place occupied',
    page: 'test/compare/README.md',
    explains: (outcome) =>
      lagsBehind(
        outcome,
        clientsThat(outcome.steps, (_, step) => step.do === 'ack' && step.refuses === true),
      ),
  },
  {
    name: 'Mosquitto exceeds a Receive Maximum',
    reason: 'The limit of the new connection holds for messages that are sent again too [MQTT-3.3.4-9].',
    documented: 'Sends all unacknowledged messages again',
    page: 'test/compare/README.md',
    explains: exceedsLimit,
  },
  {
    name: 'Mosquitto keeps the options of a replaced subscription',
    reason: 'A SUBSCRIBE with the same filter replaces the subscription with its options [MQTT-3.8.4-3].',
    documented: 'Keeps the earlier No Local and Retain As Published',
    page: 'test/compare/README.md',
    explains: keepsOptions,
  },
];
