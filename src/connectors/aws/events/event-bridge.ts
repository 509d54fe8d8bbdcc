import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import type { Outcome } from '../../kit/delivery/outcome.ts';
import type { AwsConfig } from '../config/config.ts';
import { configFor, configOfKey, keyOf, namespaceOf } from '../shared/namespaces.ts';
import { servicesOfKey } from '../shared/calls/in-process-call.ts';
import type { RunningService, Workers } from '../shared/lazy-service.ts';
import { ReplayRuns } from './archives/replay-runs.ts';
import { findBus } from './buses.ts';
import { DestinationCalls } from './destinations/destination-calls.ts';
import { BUS_PREFIX, DEFAULT_BUS, partsOfRuleKey, ruleArn } from '../event-model/events/names.ts';
import { RULE_KIND, type RuleRecord } from '../event-model/events/records.ts';
import {
  detailOf,
  EVENT_BYTES_MAX,
  newEvent,
  partsOfMessage,
  readDetail,
  readEvent,
  withId,
  type BusEvent,
} from './routing/event.ts';
import { Router, type IncomingEvent } from './routing/router.ts';
import { destinationOf, permanentFailure, type Attempt } from '../event-model/target.ts';
import { EVENTS_POINTS } from './strict-points.ts';
import type { Job } from '../targets/job.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import { setAside } from '../shared/kept-messages.ts';
import { isTransient } from '../shared/errors.ts';

/** The buses that one event may pass. It never passes one twice. */
const BUSES_PER_EVENT_MAX = 5;

/** An event that another AWS service puts on the default bus. */
export interface ServiceEvent {
  readonly source: string;
  readonly detailType: string;
  readonly resources: readonly string[];
  readonly detail: object;
}

/** EventBridge on one node: its router, its replays, and the ways in which events reach a bus without PutEvents. */
export class EventBridge implements RunningService {
  readonly router: Router;
  readonly replays: ReplayRuns;
  readonly workers: Workers;
  readonly #services: QueueContext;
  readonly #destinations: DestinationCalls;

  constructor(services: QueueContext) {
    this.#services = services;
    this.router = new Router(services);
    this.replays = new ReplayRuns(services, this.router);
    this.workers = this.replays.workers;
    this.#destinations = new DestinationCalls(services);
  }

  close(): void {
    this.replays.close();
    this.router.stop();
    this.#destinations.close();
  }

  counters(): Readonly<Record<string, number>> {
    const { accepted, unmatched } = this.router.counters;
    return { bus_events: accepted, bus_events_unmatched: unmatched };
  }

  takePublishCounts(): readonly { kind: string; id: string; count: number }[] {
    const counts = Array.from(this.router.published, ([id, count]) => ({
      kind: 'eventbridge-bus',
      id,
      count,
    }));
    this.router.published.clear();
    return counts;
  }

  /** Puts events on the default bus of the account and region of `config`, and resolves when that is durable. */
  putServiceEvents(config: AwsConfig, events: readonly ServiceEvent[]): Promise<void> {
    const services = { ...this.#services, config };
    const bus = keyOf(config, DEFAULT_BUS);
    return this.router.put(
      events.map((one) => ({
        bus,
        senderId: one.source,
        event: newEvent(services, { ...one, detail: detailOf(one.detail) }),
      })),
    );
  }

  /**
   * Gives the targets of a scheduled rule the event of one occurrence. A repeated call for the same time is ignored for an hour.
   * For `scheduledAt`, see `Pending`.
   */
  fireScheduledRule(key: string, time: number, scheduledAt: number | undefined): Promise<void> {
    const record = this.#services.broker.registry.get<RuleRecord>(RULE_KIND, key)?.value;
    if (record === undefined) return Promise.resolve();
    const config = configFor(configOfKey(this.#services.config, key), record);
    const parts = {
      source: 'aws.events',
      detailType: 'Scheduled Event',
      resources: [ruleArn(config, key)],
      detail: detailOf({}),
      time,
    };
    const event = newEvent({ ...this.#services, config }, parts);
    const { bus, name } = partsOfRuleKey(key);
    return this.router.put([
      {
        bus,
        event,
        senderId: `rule ${name}`,
        rule: { key, name, record },
        once: `${name} ${time}`,
        scheduledAt,
      },
    ]);
  }

  /** Turns a message that another protocol has sent to a bus's queue into an event, or into a dead letter if that is impossible. */
  async acceptMessage(queue: ChannelName, delivery: Delivery): Promise<Outcome> {
    const { message } = delivery;
    const keep = (reason: string): Promise<Outcome> => setAside(this.#services, queue, delivery, reason);
    if (!queue.startsWith(BUS_PREFIX)) return keep('this queue takes no messages from clients');
    if (message.body.length > EVENT_BYTES_MAX)
      return keep(`an event may have at most ${EVENT_BYTES_MAX} bytes`);
    const bus = queue.slice(BUS_PREFIX.length);
    const event = newEvent(servicesOfKey(this.#services, bus), partsOfMessage(message));
    const result = await this.#putInPlaceOf(delivery, {
      bus,
      event,
      senderId: message.clientId,
      note: message.note,
      parent: { resource: queue, id: message.id },
    });
    return result.kind === 'failure' ? keep(result.reason) : result;
  }

  /** Makes one attempt for a target that is a bus or an API destination. */
  async attempt(job: Job): Promise<Attempt> {
    const { delivery, handOver } = job;
    const { kind, key } = destinationOf(this.#services.config, handOver.target.Arn);
    if (kind === 'api-destination') return this.#destinations.call(job, key);
    const { buses = [], sender: senderId, queue, id } = handOver;
    if (findBus(this.#services, key) === undefined)
      return permanentFailure('NO_RESOURCE', `the event bus '${nameOfKey(key)}' does not exist`);
    if (buses.includes(key))
      return permanentFailure('LOOP_DETECTED', `the event has already passed the bus '${nameOfKey(key)}'`);
    if (buses.length > 1 && this.#refusesSecondHop(queue, senderId, key))
      return permanentFailure(
        'THIRD_ACCOUNT_HOP_DETECTED',
        `an event can be sent to an event bus target only once${this.#services.strict.label(EVENTS_POINTS['events-second-bus-hop'])}`,
      );
    if (buses.length >= BUSES_PER_EVENT_MAX)
      return permanentFailure('LOOP_DETECTED', `an event may pass at most ${BUSES_PER_EVENT_MAX} buses`);
    const event = this.#eventOf(job, key);
    if (event === undefined)
      return permanentFailure('INVALID_JSON', 'the input for an event bus must be a JSON object');
    return this.#putInPlaceOf(delivery, {
      bus: key,
      event,
      senderId,
      note: handOver.note,
      scheduledAt: handOver.scheduledAt,
      buses,
      parent: { resource: queue, id },
    });
  }

  #refusesSecondHop(queue: ChannelName, sender: string, bus: string): boolean {
    const problem = `AWS would not deliver an event from ${sender} to the bus '${nameOfKey(bus)}', because it has already come from another bus.`;
    return this.#services.strict.applies(EVENTS_POINTS['events-second-bus-hop'], queue, problem);
  }

  #eventOf(
    { handOver: { target, payload, traceHeader, parameters = {}, buses = [], scheduledAt: time } }: Job,
    bus: string,
  ): BusEvent | undefined {
    if (target.EventBridgeParameters === undefined) {
      const event = readEvent(payload);
      if (event === undefined) return undefined;
      const { config, ids } = this.#services;
      // As on AWS, an event gets a new id when it goes to another region.
      const isInRegion = namespaceOf(config, buses.at(-1) ?? bus).region === namespaceOf(config, bus).region;
      return { ...(isInRegion ? event : withId(event, ids.uuid())), traceHeader };
    }
    const { Source: source, DetailType: detailType } = target.EventBridgeParameters;
    const detail = readDetail(payload);
    const resources = [parameters['Resources']].flat().filter((one) => typeof one === 'string');
    const config = configFor(configOfKey(this.#services.config, bus), { region: target.Arn.split(':')[3] });
    return (
      detail &&
      newEvent({ ...this.#services, config }, { source, detailType, detail, resources, time, traceHeader })
    );
  }

  /** The event is handed over and the delivery acknowledged in one journal entry, so the bus gets it exactly once. */
  async #putInPlaceOf(delivery: Delivery, incoming: IncomingEvent): Promise<Attempt> {
    try {
      await this.router.put([incoming], { deliveries: [delivery] });
      return { kind: 'settled' };
    } catch (error) {
      if (isTransient(error) || BrokerError.from(error).kind === 'lease-lost') throw error;
      return permanentFailure('ERROR_FROM_TARGET', BrokerError.from(error).message);
    }
  }
}
