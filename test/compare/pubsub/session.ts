import { setTimeout as sleep } from 'node:timers/promises';
import type { History } from '../../support/history/history.ts';
import type { Patience } from '../../support/harness/patience.ts';
import type { Server, Session, View } from '../suite.ts';
import { Books } from './books.ts';
import { AVRO_SCHEMA, encodeBody, RestClient, type Answer } from './rest.ts';
import type { Kind, Step } from './steps.ts';

interface Received {
  readonly ackId: string;
  readonly deliveryAttempt?: number;
  readonly message: {
    readonly data: string;
    readonly attributes?: Readonly<Record<string, string>>;
    readonly orderingKey?: string;
  };
}

type Resource = Readonly<Record<string, unknown>>;

/** The longest ack deadline. Every pulled message gets it, so that none expires during a script. */
const HOLD_SECONDS = 600;
const DRAIN_POLL_MS = 20;
/** A script has far fewer messages, so a server that delivers more at once repeats them. */
const PULLED_MAX = 1_000;
/** From this attempt on, a nack may dead-letter a message. */
const ATTEMPTS_MIN = 5;
const TIMES: Readonly<Record<string, string>> = {
  past: '2001-01-01T00:00:00Z',
  future: '2201-01-01T00:00:00Z',
};
const SOURCE = 'CloudPubSubDeadLetterSourceSubscription';
/** The attributes whose values each server chooses. */
const CHOSEN = /revisionid$|PublishTime$/;
/** The fields that scripts set. The fixed requests in `test/system/other-languages/gcp` compare the others. */
const FIELDS = [
  ...['name', 'topic', 'type', 'definition', 'schemaSettings', 'schema', 'encoding'],
  ...['ackDeadlineSeconds', 'messageRetentionDuration', 'retainAckedMessages', 'enableMessageOrdering'],
  ...['deadLetterPolicy', 'deadLetterTopic', 'maxDeliveryAttempts'],
];

const numberOf = ({ message }: Received): number => (JSON.parse(atob(message.data)) as { n: number }).n;
const isDeadLetter = ({ message }: Received): boolean => message.attributes?.[SOURCE] !== undefined;

export class PubSubSession implements Session<Step> {
  readonly #rest: RestClient;
  readonly #books = new Books();
  readonly #created = new Set<string>();
  readonly #ordered = new Set<string>();
  /** The unsettled messages of each subscription. */
  readonly #held = new Map<string, Received[]>();
  #view: Record<string, string[]> = {};
  /** The subscription of the current step, if that is a pull. */
  #pulling: string | undefined;

  constructor({ endpoints }: Server, name: string) {
    this.#rest = new RestClient(endpoints, name);
  }

  async perform(step: Step): Promise<void> {
    this.#view = {};
    this.#pulling = step.do === 'pull' ? step.subscription : undefined;
    const answer = await this.#take(step);
    if (answer === undefined) return;
    this.#view['status'] = [answer.status];
    if (answer.status === 'OK' && 'name' in answer.body)
      this.#view['resource'] = [this.#rest.shorten(JSON.stringify(answer.body, FIELDS))];
  }

  async observe(): Promise<View> {
    const subscription = this.#pulling;
    if (subscription === undefined) return this.#view;
    const isOrdered = this.#ordered.has(subscription);
    const { status, received } = await this.#pullAll(subscription, isOrdered);
    this.#view['status'] = [status];
    for (const one of received) {
      const { orderingKey } = one.message;
      const hasOrder = isOrdered && orderingKey !== undefined && !isDeadLetter(one);
      const lines = (this.#view[hasOrder ? `key ${orderingKey}` : 'messages'] ??= []);
      lines.push(this.#describe(one));
      if (!hasOrder) lines.sort();
    }
    return structuredClone(this.#view);
  }

  async drain(patience: Patience): Promise<readonly History[]> {
    const histories = [];
    for (const subscription of this.#books.subscriptions) {
      const arrived = [...(this.#held.get(subscription) ?? [])];
      const found = (): string[] =>
        arrived.filter((one) => !isDeadLetter(one)).map((one) => `m${numberOf(one)}`);
      for (;;) {
        arrived.push(...(await this.#pullAll(subscription, true, false)).received);
        if (this.#books.isComplete(subscription, found()) || patience.isOver) break;
        await sleep(DRAIN_POLL_MS);
      }
      histories.push(this.#books.audit(subscription, found()));
    }
    return histories;
  }

  async close(): Promise<void> {
    for (const path of [...this.#created].reverse()) await this.#rest.call('DELETE', path);
  }

  /** Undefined if the step has no answer of its own. */
  async #take(step: Step): Promise<Answer<Resource> | undefined> {
    const rest = this.#rest;
    switch (step.do) {
      case 'schema': {
        this.#created.add(rest.path('schemas', step.name));
        const schema = { type: 'AVRO', definition: step.isBroken ? '{' : AVRO_SCHEMA };
        return rest.call('POST', `${rest.path('schemas')}?schemaId=${rest.id(step.name)}`, schema);
      }
      case 'topic': {
        const schemaSettings = step.schema && { schema: rest.path('schemas', step.schema), encoding: 'JSON' };
        return this.#create('topics', step.name, {
          schemaSettings,
          messageRetentionDuration: step.retention,
        });
      }
      case 'subscription':
        return this.#subscribe(step);
      case 'update': {
        const updateMask = Object.keys(step.settings).join();
        const body = { subscription: rest.withPaths(step.settings), updateMask };
        return rest.call('PATCH', rest.path('subscriptions', step.name), body);
      }
      case 'snapshot':
        return this.#create('snapshots', step.name, {
          subscription: rest.path('subscriptions', step.subscription),
        });
      case 'get':
        return rest.call('GET', rest.path(step.kind, step.name));
      case 'delete':
        this.#books.deleted(step.name);
        this.#held.delete(step.name);
        this.#ordered.delete(step.name);
        return rest.call('DELETE', rest.path(step.kind, step.name));
      case 'list':
        return this.#list(step);
      case 'publish':
        return this.#publish(step);
      case 'pull':
        return undefined;
      case 'ack':
      case 'nack':
        return this.#settle(step);
      case 'seek':
        return this.#seek(step);
    }
  }

  #create(kind: Kind, name: string, body: object): Promise<Answer<Resource>> {
    const path = this.#rest.path(kind, name);
    this.#created.add(path);
    return this.#rest.call('PUT', path, body);
  }

  async #subscribe({ name, topic, settings }: Step & { do: 'subscription' }): Promise<Answer<Resource>> {
    const body = { topic: this.#rest.path('topics', topic), ...this.#rest.withPaths(settings) };
    const answer = await this.#create('subscriptions', name, body);
    if (answer.status !== 'OK') return answer;
    this.#books.subscribed(name, topic);
    if (settings.enableMessageOrdering) this.#ordered.add(name);
    return answer;
  }

  async #list({ kind, topic }: Step & { do: 'list' }): Promise<Answer<Resource>> {
    const rest = this.#rest;
    const path = topic === undefined ? rest.path(kind) : `${rest.path('topics', topic)}/${kind}`;
    const answer = await rest.call('GET', `${path}?pageSize=1000`);
    const items = (answer.body[kind] ?? []) as (string | { name: string })[];
    const paths = items.map((one) => (typeof one === 'string' ? one : one.name));
    this.#view['names'] = paths
      .filter((one) => rest.owns(one))
      .map((one) => rest.shorten(one))
      .sort();
    return answer;
  }

  async #publish({ topic, key, messages }: Step & { do: 'publish' }): Promise<Answer<Resource>> {
    const answer = await this.#rest.call('POST', `${this.#rest.path('topics', topic)}:publish`, {
      messages: messages.map((one) => ({
        data: encodeBody(one),
        attributes: one.attributes,
        orderingKey: key,
      })),
    });
    if (answer.status !== 'OK') return answer;
    this.#view['ids'] = [String(new Set(answer.body['messageIds'] as string[]).size)];
    for (const { n } of messages) this.#books.published(topic, `m${n}`);
    return answer;
  }

  async #settle(step: Step & { do: 'ack' | 'nack' }): Promise<Answer<Resource> | undefined> {
    const { subscription, every } = step;
    const held = this.#held.get(subscription) ?? [];
    const chosen = held.filter((one) => numberOf(one) % every === 0);
    if (chosen.length === 0) return undefined;
    this.#held.set(
      subscription,
      held.filter((one) => !chosen.includes(one)),
    );
    for (const one of chosen.filter((received) => !isDeadLetter(received))) {
      const name = `m${numberOf(one)}`;
      if (step.do === 'ack') this.#books.note(subscription, name, 'gone');
      else if ((one.deliveryAttempt ?? 0) >= ATTEMPTS_MIN) this.#books.note(subscription, name, 'possible');
    }
    return step.do === 'ack' ? this.#acknowledge(subscription, chosen) : this.#hold(subscription, chosen, 0);
  }

  /** It returns the held messages first, because Google does not say what a seek does to their leases. */
  async #seek({ subscription, to }: Step & { do: 'seek' }): Promise<Answer<Resource>> {
    await this.#settle({ do: 'nack', subscription, every: 1 });
    const target = to in TIMES ? { time: TIMES[to] } : { snapshot: this.#rest.path('snapshots', to) };
    const answer = await this.#on(subscription, 'seek', target);
    if (answer.status === 'OK') this.#books.sought(subscription, to === 'past');
    return answer;
  }

  async #pullAll(subscription: string, acknowledges: boolean, isNoted = true) {
    const received: Received[] = [];
    for (;;) {
      const request = { maxMessages: 100, returnImmediately: true };
      const { status, body } = await this.#on<{ receivedMessages: Received[] }>(
        subscription,
        'pull',
        request,
      );
      const batch = body.receivedMessages ?? [];
      if (batch.length === 0 || received.length > PULLED_MAX) return { status, received };
      received.push(...batch);
      if (acknowledges) await this.#acknowledge(subscription, batch);
      else {
        await this.#hold(subscription, batch, HOLD_SECONDS);
        this.#held.set(subscription, [...(this.#held.get(subscription) ?? []), ...batch]);
      }
      if (acknowledges && isNoted)
        for (const one of batch)
          if (!isDeadLetter(one)) this.#books.note(subscription, `m${numberOf(one)}`, 'gone');
    }
  }

  #on<Body = Resource>(subscription: string, verb: string, body: object): Promise<Answer<Body>> {
    return this.#rest.call('POST', `${this.#rest.path('subscriptions', subscription)}:${verb}`, body);
  }

  #acknowledge(subscription: string, messages: readonly Received[]): Promise<Answer<Resource>> {
    return this.#on(subscription, 'acknowledge', { ackIds: messages.map(({ ackId }) => ackId) });
  }

  #hold(subscription: string, messages: readonly Received[], seconds: number): Promise<Answer<Resource>> {
    const ackIds = messages.map(({ ackId }) => ackId);
    return this.#on(subscription, 'modifyAckDeadline', { ackIds, ackDeadlineSeconds: seconds });
  }

  #describe({ message, deliveryAttempt = 0 }: Received): string {
    const attributes = Object.entries(message.attributes ?? {})
      .map(([name, value]) => (CHOSEN.test(name) ? name : `${name}=${value}`))
      .sort();
    const parts = [atob(message.data), `key=${message.orderingKey ?? ''}`, `attempt=${deliveryAttempt}`];
    return this.#rest.shorten([...parts, ...attributes].join(' '));
  }
}
