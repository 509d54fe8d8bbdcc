import { expiryCheckAt } from '../../../base/expiry.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { NO_HOST } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { NEVER } from '../config.ts';
import type { Parts } from '../parts.ts';
import type { Will, Wills } from '../publishing/wills.ts';
import { deleteState } from '../store/state-map.ts';
import { sessionChannel } from '../topics/names.ts';
import { MqttError, REASON } from '../wire/reasons.ts';
import type { Link } from './link.ts';
import { MqttSession, type SessionRecord } from './session.ts';
import type { Subscriptions } from './subscriptions.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';

/** How often a session that only a route keeps from expiring looks whether the route still exists. */
const ROUTE_CHECK_MS = 60_000;

export interface OpenRequest {
  readonly clientId: string;
  readonly cleanStart: boolean;
  readonly expirySeconds: number;
  /** Undefined where users are neither checked nor have rules. */
  readonly user: string | undefined;
  /** See `Client.generation`. */
  readonly userGeneration: number;
  /** False if the access rules allow the user no topic at all. */
  readonly hasRights: boolean;
  readonly audit: Pick<Client, 'noteChange' | 'noteRefusal'>;
  readonly will: Will | undefined;
  /** Sends the CONNACK. Returns undefined if the connection has ended meanwhile. */
  readonly accept: (session: MqttSession, isPresent: boolean) => Link | undefined;
}

/** All sessions by client id, from their first CONNECT to their end. */
export class Sessions {
  readonly #parts: Parts;
  readonly #subscriptions: Subscriptions;
  readonly #wills: Wills;
  readonly #sessions = new Map<string, MqttSession>();
  /** The sessions of users without rights. They end with their connections, do not count as sessions, and give way to anyone with rights. */
  readonly #guests = new Set<MqttSession>();

  constructor(parts: Parts, subscriptions: Subscriptions, wills: Wills) {
    this.#parts = parts;
    this.#subscriptions = subscriptions;
    this.#wills = wills;
  }

  get(clientId: string): MqttSession | undefined {
    return this.#sessions.get(clientId);
  }

  list(): readonly MqttSession[] {
    return [...this.#sessions.values()];
  }

  /** Gives a connection its session, after closing the connection that had it [MQTT-3.1.4-3]. */
  open(request: OpenRequest): Promise<void> {
    const { clientId, user, will } = request;
    const { queues, writer, warn } = this.#parts;
    return queues.inTurn(sessionChannel(clientId), async () => {
      const earlier = this.#sessions.get(clientId);
      this.#requireAllowed(request, earlier);
      earlier?.link?.fail(new MqttError(REASON.sessionTakenOver, 'Another connection uses this client id'));
      // The earlier connection's writes may still change the packet identifiers of QoS 2.
      if (earlier !== undefined) await writer.whenIdle();
      if (earlier !== undefined) this.#runDue(earlier);
      if (earlier !== undefined && request.cleanStart) void this.end(earlier);
      if (earlier?.isDurable === true && request.cleanStart)
        request.audit.noteChange('delete-session', earlier.channel);
      const isPresent = earlier !== undefined && !earlier.isEnded;
      const session = isPresent
        ? earlier
        : await this.#create(clientId, request.expirySeconds > 0, !request.hasRights);
      session.timer?.cancel();
      if (session.will !== undefined) this.#wills.discard(session.will);
      Object.assign(session, { will, timer: undefined, createdBy: undefined, disconnectedAt: undefined });
      if (user !== undefined) Object.assign(session, { user, userGeneration: request.userGeneration });
      session.expirySeconds = request.expirySeconds;
      try {
        await Promise.all([this.#subscriptions.save(session), will && this.#wills.store(will)]);
      } catch (error) {
        // During a resource alarm, a client must still be able to empty its queue.
        if (isPresent) warn('Failed to store that an MQTT client has reconnected', error);
        else {
          this.discardWill(session);
          void this.end(session);
          throw error;
        }
      }
      if (session.isEnded)
        throw new BrokerError('unavailable', 'The session was deleted while it was being opened');
      if (!isPresent && session.isDurable) request.audit.noteChange('create-session', session.channel);
      session.link = request.accept(session, isPresent);
      if (session.link === undefined) this.close(session);
    });
  }

  #requireAllowed(
    { clientId, user, userGeneration, hasRights, expirySeconds, audit }: OpenRequest,
    earlier: MqttSession | undefined,
  ): void {
    if (user === undefined) return;
    const refusal = (reason: string): BrokerError => {
      audit.noteRefusal({ kind: 'queue', access: 'read', channel: sessionChannel(clientId) });
      return new BrokerError('forbidden', `Access denied: ${reason}`);
    };
    const isGuests = earlier !== undefined && this.#guests.has(earlier);
    const isFree = earlier === undefined || (hasRights && (isGuests || earlier.user === undefined));
    if (!isFree && !earlier.belongsTo(nameOf(user), userGeneration))
      throw refusal(`the session '${clientId}' belongs to another user`);
    if (!hasRights && expirySeconds > 0 && earlier?.isDurable !== true)
      throw refusal(`${nameOf(user)} has no right to any topic, and so cannot have a persistent session`);
  }

  /** Throws `precondition` if the client has a session that `declare` cannot change. */
  requirePersistent(clientId: string): void {
    if (this.#sessions.get(clientId)?.isDurable === false)
      throw new BrokerError(
        'precondition',
        `The client '${clientId}' is connected with a session that is not persistent. Disconnect it first.`,
      );
  }

  /** Creates a session without a client, or changes one. The caller adds the subscriptions. */
  declare(
    clientId: string,
    given: Pick<SessionRecord, 'user' | 'createdBy'> & {
      readonly expirySeconds?: number | undefined;
      readonly dropsUser?: boolean;
    },
  ): Promise<MqttSession> {
    const channel = sessionChannel(clientId);
    const { queues, context } = this.#parts;
    return queues.inTurn(channel, async () => {
      this.requirePersistent(clientId);
      let known = this.#sessions.get(clientId);
      if (known !== undefined && known.link === undefined && !queues.exists(channel)) {
        // A reset has removed it from the store.
        void this.end(known);
        known = undefined;
      }
      const session = known ?? (await this.#create(clientId, true));
      // A new expiry runs from now, and not from a disconnection that had none.
      if (session.expirySeconds === NEVER && session.will === undefined) session.disconnectedAt = undefined;
      if (given.dropsUser === true && session.link === undefined)
        Object.assign(session, { user: undefined, userGeneration: 0 });
      session.expirySeconds = given.expirySeconds ?? known?.expirySeconds ?? NEVER;
      // Naming the same user again keeps the groups of its last login.
      if (given.user !== undefined && given.user !== nameOf(session.user ?? '')) session.user = given.user;
      if (given.user !== undefined)
        session.userGeneration = context.clients.clientOf(given.user, NO_HOST).generation();
      session.createdBy = given.createdBy ?? session.createdBy;
      if (session.link === undefined && session.expirySeconds !== NEVER)
        session.disconnectedAt ??= context.clock.now();
      await this.#subscriptions.save(session).catch((error: unknown) => {
        if (known === undefined) void this.end(session);
        throw error;
      });
      this.wait(session);
      return session;
    });
  }

  /** Takes a session from the store. It has no timer until `wait`. */
  restore(record: SessionRecord): MqttSession {
    const session = new MqttSession(record);
    const { expirySeconds, user, createdBy, disconnectedAt, firstSequence } = record;
    Object.assign(session, { expirySeconds, user, createdBy, disconnectedAt, firstSequence, hasQueue: true });
    session.userGeneration = record.userGeneration ?? 0;
    session.declared = record.declared;
    const subscriptions = record.subscriptions.map((options) => ({ ...options, subscriber: session }));
    session.subscriptions = new Map(subscriptions.map((one) => [one.filter, one]));
    this.#sessions.set(session.clientId, session);
    if (!session.isDurable) return session;
    this.#subscriptions.restoreClaims(session, record);
    for (const one of subscriptions) this.#subscriptions.activate(session, one);
    return session;
  }

  discardWill(session: MqttSession): void {
    if (session.will !== undefined) this.#wills.discard(session.will);
    session.will = undefined;
  }

  /** For a session whose connection has ended, also through a restart of the broker. */
  close(session: MqttSession): void {
    const { queues, context, warn } = this.#parts;
    session.link = undefined;
    this.#subscriptions.stopDelivering(session);
    if (session.isEnded) return;
    if (!session.isDurable || session.expirySeconds === 0) return void this.end(session);
    const hasDeadline = session.expirySeconds !== NEVER || session.will !== undefined;
    if (hasDeadline) session.disconnectedAt ??= context.clock.now();
    this.wait(session);
    queues
      .inTurn(session.channel, () => this.#subscriptions.save(session))
      .catch((error: unknown) => warn('Failed to store that an MQTT client has disconnected', error));
  }

  /** Does what is due for a session without a connection, and sets the timer for what comes next. */
  wait(session: MqttSession): void {
    const { clock } = this.#parts.context;
    session.timer?.cancel();
    const nextAt = this.#runDue(session);
    session.timer =
      nextAt === Infinity ? undefined : clock.after(nextAt - clock.now(), () => this.wait(session));
  }

  /** Publishes its will, and resolves when its queue is deleted. A failure is logged, so the caller need not wait. */
  end(session: MqttSession): Promise<void> {
    const { queues, writer, warn } = this.#parts;
    if (session.isEnded) return Promise.resolve();
    this.forget(session);
    this.#subscriptions.deactivateAll(session);
    session.link?.fail(new MqttError(REASON.administrativeAction, 'The session was deleted'));
    this.#publishWill(session);
    const messages = (['received', 'released'] as const).flatMap((exchange) =>
      Array.from(session[exchange] ?? [], (packetId) => deleteState(session.stateKey(exchange, packetId))),
    );
    // If this fails, the next start finds that the entries have no session.
    if (session.isDurable && messages.length > 0) writer.write({ messages, done: () => undefined });
    if (!session.hasQueue) return Promise.resolve();
    const removed = queues.inTurn(session.channel, async () => {
      const stored = queues.recordOf(session.channel) as SessionRecord | undefined;
      if (stored?.incarnation === session.incarnation) await queues.remove(session.channel);
    });
    removed.catch((error: unknown) => warn('Failed to delete an MQTT session', error));
    return removed;
  }

  /** Removes a session from memory alone. Its subscriptions are left to the caller. */
  forget(session: MqttSession): void {
    session.isEnded = true;
    session.timer?.cancel();
    this.#sessions.delete(session.clientId);
    this.#guests.delete(session);
  }

  async #create(clientId: string, isDurable: boolean, isGuest = false): Promise<MqttSession> {
    const { config, context, queues } = this.#parts;
    const session = new MqttSession({ clientId, incarnation: context.ids.uuid(), isDurable });
    await queues.remove(session.channel);
    if (!isGuest && this.#sessions.size - this.#guests.size >= config.maxSessions)
      throw new BrokerError(
        'limit',
        `There are ${config.maxSessions} sessions already (CONNECTORS_MQTT_MAX_SESSIONS)`,
      );
    this.#sessions.set(clientId, session);
    if (isGuest && !isDurable) this.#guests.add(session);
    return session;
  }

  /** Returns the time of the next deadline. */
  #runDue(session: MqttSession): number {
    const { disconnectedAt, expirySeconds, will } = session;
    if (session.isEnded || session.link !== undefined || disconnectedAt === undefined) return Infinity;
    const { clock } = this.#parts.context;
    const now = clock.now();
    const endsAt =
      expirySeconds === NEVER ? Infinity : expiryCheckAt(clock, disconnectedAt + expirySeconds * 1000);
    const willAt = will === undefined ? Infinity : disconnectedAt + will.note.delaySeconds * 1000;
    if (endsAt <= now && this.#parts.queues.hasRoute(session.channel)) {
      this.#publishWill(session);
      return now + ROUTE_CHECK_MS;
    }
    if (endsAt <= now) {
      this.#parts.counters.expired_sessions_total++;
      void this.end(session);
      return Infinity;
    }
    if (willAt > now) return Math.min(willAt, endsAt);
    this.#publishWill(session);
    return endsAt;
  }

  #publishWill(session: MqttSession): void {
    const { will } = session;
    session.will = undefined;
    if (will !== undefined) this.#wills.publish(will, session);
  }
}
