import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { QuotedInTrace, TraceMention } from '../../connectors/kit/resources/trace-mentions.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { withoutMoveLinks } from './moves.ts';
import type { Place } from './search/question.ts';
import type { TracedEvent } from './store.ts';
import type { CopyWaiting } from './waiting.ts';

const HIDDEN_NAME = '(hidden)';
const HIDDEN_WAIT = 'it waits for a consumer that you may not see';

/** What one client may see of the trace, during one request. */
export class TraceSight {
  readonly client: Client;
  readonly #tests: readonly ((mention: TraceMention) => boolean)[];
  readonly #quoters: readonly QuotedInTrace[];

  /** A server without a resource manager has no connectors, and so no groups, routes or subscriptions. */
  constructor(client: Client, manager: ResourceManager | undefined) {
    this.client = client;
    const collections = (client.isChecked && manager?.kinds.map((kind) => manager.collection(kind))) || [];
    this.#tests = collections.flatMap((one) => one.hiddenInTrace?.(client) ?? []);
    this.#quoters = collections.flatMap((one) => one.quotedInTrace ?? []);
  }

  /** A reason can quote a message, so events need the right to read their resource. */
  mayRead({ resource, resourceKind = 'queue', owner }: Place): boolean {
    return this.client.may({ kind: resourceKind, access: 'read', channel: resource, owner });
  }

  sees(name: ChannelName): boolean {
    return this.client.sees('queue', name) || this.client.sees('log', name);
  }

  /** A publisher also sees what happened to its own message at the resource that it published to. */
  journey(events: readonly TracedEvent[]): readonly TracedEvent[] {
    const { client } = this;
    const placeOf = ({ resource, messageId }: TracedEvent): string => `${resource} ${messageId}`;
    const isOwn = ({ event, client: publisher, resource, resourceKind = 'queue' }: TracedEvent): boolean =>
      event === 'published' && publisher === client.clientId && client.sees(resourceKind, resource);
    const own = new Set(events.filter(isOwn).map(placeOf));
    return withoutMoveLinks(events)
      .filter((event) => (this.mayRead(event) || own.has(placeOf(event))) && !this.isLeftOut(event))
      .map((event) => this.redacted(event));
  }

  /**
   * Whether the event is only about something hidden: a filter that did not match, or the progress of a log's reader. Other events
   * change the state of the message at a resource that the client may read, so they are shown in `redacted` form.
   */
  isLeftOut(event: TracedEvent): boolean {
    const { source, target, isMissedRoute, resourceKind, consumer } = event;
    if (event.event !== 'filtered')
      return resourceKind === 'log' && consumer !== undefined && this.#namesHidden(event);
    const ends = [target, isMissedRoute === true ? source : undefined];
    return ends.some((end) => end !== undefined && !this.sees(end)) || this.#namesHidden(event);
  }

  /** The event without the texts that name what the client may not see. */
  redacted(event: TracedEvent): TracedEvent {
    const { target, reason } = event;
    if (this.#namesHidden(event))
      return { ...event, client: undefined, consumer: undefined, reason: undefined };
    if (reason === undefined || !this.client.isChecked) return event;
    const quoted = new Map(this.#quoters.flatMap((quotedIn) => quotedIn(event)));
    const isTarget = (name: string): boolean => target === name || target?.endsWith(`.${name}`) === true;
    const shown = reason.replaceAll(/'([^']+)'/g, (text, name: string) => {
      const channel = isTarget(name) ? target : quoted.get(name);
      return channel === undefined || this.sees(channel) ? text : HIDDEN_NAME;
    });
    return {
      ...event,
      reason: target === undefined || this.sees(target) ? shown : shown.replaceAll(target, HIDDEN_NAME),
    };
  }

  /** A log's hidden readers are left out, as they are on its page. */
  waitsInLogs(waits: readonly CopyWaiting[]): CopyWaiting[] {
    return waits.filter((wait) => !this.#waitsForHidden(wait));
  }

  waitsInQueues(waits: readonly CopyWaiting[]): CopyWaiting[] {
    return waits.map((wait) =>
      this.#waitsForHidden(wait) ? { ...wait, consumer: undefined, sentence: HIDDEN_WAIT } : wait,
    );
  }

  #waitsForHidden({ resource, consumer }: CopyWaiting): boolean {
    return this.#namesHidden({ resource: resource as ChannelName, consumer });
  }

  #namesHidden(mention: TraceMention): boolean {
    return this.#tests.some((isHidden) => isHidden(mention));
  }
}
