import { ADMINISTRATION } from '../../core/access/resource.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { Place } from '../../core/ports/setbacks.ts';
import type { Refusal } from '../security/recent-refusals.ts';
import { WATCHED, WATCHED_CODES } from './codes.ts';
import {
  BROKER_KEY,
  CHANNEL_KEY,
  readerKey,
  type Finding,
  type Findings,
  type RefusalFacts,
} from './findings.ts';
import type { NodeMoment, Placed } from './judges/judge.ts';
import { worstOf, type Rounds } from './rounds.ts';

export interface NodeRoundParts {
  readonly events: MessageEvents;
  readonly broker: Pick<Broker, 'queueStats' | 'logStats' | 'baseOf'>;
  readonly takeRefusals: () => Refusal[];
  /** Why a partition that this node leads refuses all sends. */
  readonly resourceAlarm: () => string | undefined;
}

/** Judges what a node has noted outside its queues and readers. */
export class NodeRounds implements Rounds {
  readonly #parts: NodeRoundParts;
  readonly #judges = WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofNode;
    return Judge === undefined ? [] : [{ code, judge: new Judge() }];
  });

  constructor(parts: NodeRoundParts) {
    this.#parts = parts;
    // Drops from before a reset do not count.
    parts.events.setbacks.drops.take();
  }

  async run(now: number): Promise<Findings> {
    const moment = this.#momentAt(now);
    const byPlace = new Map<string, Finding[]>();
    for (const { code, judge } of this.#judges)
      for (const { place, facts } of judge.judge(moment)) {
        const { subject, source } = locate(place);
        const key = `${subject} ${source.channel}`;
        byPlace.getOrInsert(key, []).push({ code, subject, source, facts });
      }
    return { findings: [...byPlace.values()].flatMap(worstOf), resting: [] };
  }

  #momentAt(now: number): NodeMoment {
    const { broker, events, resourceAlarm, takeRefusals } = this.#parts;
    const alarm = resourceAlarm();
    const refusals = takeRefusals();
    if (alarm !== undefined) refusals.unshift({ cause: 'alarm', user: '', detail: alarm });
    return {
      now,
      refusals: [
        ...refusals.map((facts) => ({ place: undefined, facts })),
        ...Array.from(events.setbacks.fullQuotas.take(), ([quota, channel]) =>
          this.#quotaRefusal(quota, channel),
        ),
      ],
      clientFailures: events.setbacks.clients.take(),
      memberFailures: events.setbacks.members.take(),
      drops: events.setbacks.drops.take(),
      failingTargets: [...events.setbacks.senders].flatMap((sender) => [...sender.failingTargets()]),
      depthOf(queue) {
        const { ready = 0, delayed = 0, inFlight = 0 } = broker.queueStats(queue) ?? {};
        return ready + delayed + inFlight;
      },
    };
  }

  #quotaRefusal(quota: string, target: ChannelName): Placed<RefusalFacts> {
    const { broker, events } = this.#parts;
    const base = broker.baseOf(target);
    const channel = events.placeNamed(base)?.resource;
    const kind = broker.logStats(base) === undefined ? 'queue' : 'log';
    return {
      place: channel === undefined ? undefined : { kind, channel },
      facts: { cause: 'storage-quota', user: '', detail: quota, channel },
    };
  }
}

function locate(place: Place | undefined): Pick<Finding, 'subject' | 'source'> {
  if (place === undefined) return { subject: BROKER_KEY, source: { kind: 'queue', channel: ADMINISTRATION } };
  const { kind, channel, resource } = place;
  return { subject: resource === undefined ? CHANNEL_KEY : readerKey(resource), source: { kind, channel } };
}
