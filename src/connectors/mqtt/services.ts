/** Assembles the connector's services, and brings them in line with the store at the start and after a reset. */
import type { MetricFamily } from '../kit/connector.ts';
import { nameOf } from '../../core/access/principal.ts';
import { Inbox } from './bridge/inbox.ts';
import { KubeMqMapping } from './kubemq/mapping.ts';
import { unpack } from './messages/packed.ts';
import type { Parts } from './parts.ts';
import { Publisher } from './publishing/publisher.ts';
import { InternalSubscriptions } from './publishing/internal-subscriptions.ts';
import { WILL_KEY, Wills, type Will } from './publishing/wills.ts';
import type { MqttSession, SessionRecord } from './sessions/session.ts';
import { Sessions } from './sessions/sessions.ts';
import { Shares } from './sessions/shares.ts';
import { Subscriptions } from './sessions/subscriptions.ts';
import { recordsWith } from './store/queues.ts';
import { RETAINED_KEY, type RetainedMessage } from './store/retained.ts';
import { deleteState } from './store/state-map.ts';
import { SESSION_PREFIX } from './topics/names.ts';
import { RetainedReplays } from './publishing/retained-replays.ts';
import { SystemTopics } from './publishing/system-topics.ts';

export class Services {
  readonly parts: Parts;
  readonly mapping: KubeMqMapping | undefined;
  readonly publisher: Publisher;
  readonly wills: Wills;
  readonly shares: Shares;
  readonly subscriptions: Subscriptions;
  readonly sessions: Sessions;
  readonly internalSubscriptions: InternalSubscriptions;
  readonly replays: RetainedReplays;
  readonly systemTopics: SystemTopics;
  readonly #inbox: Inbox;
  /** What `restore` has found, and only the leader may act on. */
  #restored: { sessions: MqttSession[]; wills: Will[]; staleKeys: string[] } | undefined;
  #stopInternalSubscriptions: (() => void) | undefined;
  #stopWatchingUsers: (() => void) | undefined;

  constructor(parts: Parts) {
    this.parts = parts;
    this.mapping = parts.config.mapping === 'kubemq' ? new KubeMqMapping(parts) : undefined;
    this.publisher = new Publisher(parts);
    this.wills = new Wills(parts, this.publisher, this.mapping);
    this.shares = new Shares(parts);
    this.subscriptions = new Subscriptions(parts, this.shares, this.mapping);
    this.sessions = new Sessions(parts, this.subscriptions, this.wills);
    this.replays = new RetainedReplays(parts, this.publisher);
    this.systemTopics = new SystemTopics(parts, this.sessions, this.shares);
    this.internalSubscriptions = new InternalSubscriptions(parts);
    this.#inbox = new Inbox(parts, this.publisher);
  }

  async restore(): Promise<void> {
    const { state, retained, context } = this.parts;
    const values = await state.load();
    this.#stopInternalSubscriptions = this.internalSubscriptions.start();
    const restored = { sessions: this.#loadSessions(), wills: [] as Will[], staleKeys: [] as string[] };
    const byIncarnation = new Map(restored.sessions.map((one) => [one.incarnation, one]));
    for (const [key, value] of values) {
      try {
        if (key.startsWith(RETAINED_KEY))
          retained.set(key.slice(RETAINED_KEY.length), unpack(value) as RetainedMessage);
        else if (key.startsWith(WILL_KEY)) this.#restoreWill(unpack(value) as Will, restored.wills);
        else {
          const [exchange, incarnation = '', packetId] = key.split(' ');
          const session = byIncarnation.get(incarnation);
          if (session === undefined || (exchange !== 'received' && exchange !== 'released'))
            restored.staleKeys.push(key);
          else (session[exchange] ??= new Set()).add(Number(packetId));
        }
      } catch (error) {
        context.log.warn("Ignored an unreadable entry in MQTT's state queue", { key, error });
        restored.staleKeys.push(key);
      }
    }
    this.#restored = restored;
  }

  /** The connections of the last run have ended, so their wills are due and their sessions begin to expire. */
  async lead(): Promise<void> {
    const { sessions = [], wills = [], staleKeys = [] } = this.#restored ?? {};
    this.#restored = undefined;
    this.#stopWatchingUsers ??= this.parts.context.identity.users?.onRemoved((name) => {
      for (const session of this.sessions.list())
        if (nameOf(session.user ?? '') === name) void this.sessions.end(session);
    });
    for (const will of wills) this.wills.publish(will);
    if (staleKeys.length > 0)
      this.parts.writer.write({ messages: staleKeys.map(deleteState), done: () => undefined });
    await this.#resume(sessions);
    await this.#inbox.start();
  }

  warnOfConfiguration(): void {
    this.#inbox.checkExchange();
  }

  /** The reset has emptied the queues and restored the registry. A connected client keeps its session and its subscriptions. */
  async clear(): Promise<void> {
    const { writer, queues, state, retained, recent } = this.parts;
    await this.#inbox.stop();
    await Promise.all([writer.whenIdle(), queues.whenIdle()]);
    this.wills.endRetries();
    for (const part of [state, retained, recent]) part.clear();
    const connected = this.sessions.list().filter(({ link }) => link !== undefined);
    for (const session of this.sessions.list()) {
      if (session.link !== undefined) continue;
      this.sessions.forget(session);
      this.subscriptions.deactivateAll(session, { keepsShares: true });
    }
    const stored = this.#loadSessions();
    for (const session of connected)
      for (const one of session.listSubscriptions()) this.subscriptions.activate(session, one);
    await this.#resume(stored);
    await Promise.all(connected.map((session) => this.#reattach(session)));
    await this.#inbox.start();
    await queues.whenIdle();
  }

  async stop(): Promise<void> {
    const { writer, queues, state, retained } = this.parts;
    await this.#inbox.stop();
    this.#stopInternalSubscriptions?.();
    this.systemTopics.stop();
    this.#stopWatchingUsers?.();
    for (const session of this.sessions.list()) session.link?.fail(undefined);
    this.wills.endRetries();
    await writer.whenIdle();
    await Promise.all([queues.whenIdle(), state.whenIdle()]);
    this.wills.endRetries();
    for (const session of this.sessions.list()) this.sessions.forget(session);
    retained.clear();
  }

  metrics(): readonly MetricFamily[] {
    const { retained } = this.parts;
    const sessions = this.sessions.list();
    const connected = sessions.filter(({ link }) => link !== undefined).length;
    const gauge = (name: string, help: string, ...samples: MetricFamily['samples']): MetricFamily => ({
      name: `polymq_mqtt_${name}`,
      help,
      type: 'gauge',
      samples,
    });
    return [
      gauge(
        'sessions',
        'Number of MQTT sessions.',
        { labels: { state: 'connected' }, value: connected },
        { labels: { state: 'disconnected' }, value: sessions.length - connected },
      ),
      gauge('subscriptions', 'Number of subscriptions of all MQTT sessions.', {
        value: sessions.reduce((sum, one) => sum + (one.subscriptions?.size ?? 0), 0),
      }),
      gauge('retained_messages', 'Number of retained MQTT messages.', { value: retained.count }),
      gauge('retained_bytes', 'Memory that retained MQTT messages take.', { value: retained.bytes }),
    ];
  }

  /** Loads the shared subscriptions, and the stored sessions that are not in memory. */
  #loadSessions(): MqttSession[] {
    this.shares.load();
    const restored = recordsWith<SessionRecord>(this.parts.queues.registry, SESSION_PREFIX).flatMap(
      ([, record]) =>
        this.sessions.get(record.clientId) === undefined ? [this.sessions.restore(record)] : [],
    );
    for (const claimant of this.shares.claimants()) {
      const session = this.sessions.get(claimant.clientId);
      if (session?.isDurable === true && session.incarnation === claimant.incarnation)
        this.subscriptions.restoreClaims(session, claimant);
    }
    return restored;
  }

  #restoreWill(will: Will, due: Will[]): void {
    const session = this.sessions.get(will.note.clientId);
    if (session === undefined || session.will !== undefined) due.push(will);
    else session.will = will;
  }

  async #resume(sessions: readonly MqttSession[]): Promise<void> {
    const { queues, warn } = this.parts;
    // In its turn, because a client may be connecting to it already.
    const close = (session: MqttSession): Promise<void> =>
      queues.inTurn(session.channel, async () =>
        session.link === undefined ? this.sessions.close(session) : undefined,
      );
    await Promise.all(sessions.map(close));
    await this.shares
      .repair()
      .catch((error: unknown) => warn('Failed to restore the MQTT shared subscriptions', error));
  }

  async #reattach(session: MqttSession): Promise<void> {
    const { link } = session;
    try {
      await this.parts.queues.inTurn(session.channel, () => this.subscriptions.save(session));
      await this.subscriptions.deliver(session, session.listSubscriptions());
    } catch (error) {
      link?.fail(error);
    }
  }
}
