// Declared sessions and shared subscriptions.
import { nameOf } from '../../../core/access/principal.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import type { DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState } from '../../kit/declared/states.ts';
import type { Actor, ConnectorResources, Definition } from '../../kit/resources/resources.ts';
import { NEVER, type SessionDefinition } from '../config.ts';
import { SESSION, SHARE, shareIdOf } from '../resources/kinds.ts';
import { checkSession, creatorOf, subscribe } from '../resources/operations.ts';
import type { Services } from '../services.ts';
import type { MqttSession } from '../sessions/session.ts';
import type { Share } from '../sessions/shares.ts';
import { toManage } from '../topics/declarations.ts';
import { parseFilter } from '../topics/filters.ts';

export function shareKind(services: Services, resources: ConnectorResources): DeclaredKind {
  const { shares } = services;
  const shareAt = (id: string): Share | undefined => {
    const { group = '', filter } = parseFilter(`$share/${id}`);
    return shares.get(group, filter);
  };
  const usual: DeclaredKind = collectionKind(resources, SHARE, {
    // One that clients have made would end with its last member.
    conform: async (actor, id, definition) =>
      shareAt(id)?.record.isKept === true ? undefined : usual.create(actor, definition),
    present: ({ id }, { state }) => ({
      name: id,
      state: shareAt(id)?.record.isKept === true ? state : { ...state, endsWithLastMember: true },
    }),
  });
  return {
    ...usual,
    whyKept: (id) => ((shareAt(id)?.members.size ?? 0) > 0 ? 'sessions still subscribe to it' : undefined),
    async remove(actor, id, ifEmpty) {
      const share = shareAt(id);
      if (share === undefined) return;
      requireNeeds(actor.client, toManage, share.channel);
      const remove = (): Promise<unknown> => usual.remove(actor, id, ifEmpty);
      await (ifEmpty ? whileEmpty(services, [share.channel], () => shares.pause(share), remove) : remove());
    },
  };
}

/** A session belongs to its client too. The state has only what a file has declared, so connecting and subscribing change nothing. */
export function sessionKind(services: Services, resources: ConnectorResources): DeclaredKind {
  const { sessions, subscriptions, shares, parts } = services;
  const declare = (actor: Actor, definition: Definition): Promise<void> =>
    declareSession(services, actor, definition as SessionDefinition);
  const usual = collectionKind(resources, SESSION, {
    conform: (actor, _id, definition) => declare(actor, definition),
  });
  /** `wanted` says which parts of a session count that no file has declared yet. */
  const kindFor = (wanted: ReadonlyMap<string, SessionDefinition>): DeclaredKind => ({
    ...usual,
    present(id) {
      const session = sessions.get(id);
      const present =
        session?.isDurable === true && parts.queues.exists(session.channel) ? usual.present(id) : undefined;
      if (session === undefined || present === undefined) return undefined;
      const declared = new Set(session.declared?.subscriptions?.map(({ filter }) => filter));
      const all = session.listSubscriptions();
      return {
        ...present,
        state: stateOf(session, wanted.get(id)),
        isStore: session.link !== undefined || all.some(({ filter }) => !declared.has(filter)),
        isTemporary: session.expirySeconds !== NEVER,
        queues: [
          session.channel,
          ...endingWith(services, session, [...declared]).map(({ channel }) => channel),
        ],
      };
    },
    create: declare,
    async remove(actor, id, ifEmpty) {
      const session = sessions.get(id);
      if (session === undefined) return;
      requireNeeds(actor.client, toManage, session.channel);
      const own = session.listSubscriptions();
      const ending = endingWith(
        services,
        session,
        own.map(({ filter }) => filter),
      );
      const pause = (): (() => void) => {
        const resumes = ending.map((share) => shares.pause(share));
        subscriptions.deactivateAll(session, { keepsShares: true });
        return () => {
          for (const resume of resumes) resume();
          for (const one of own) subscriptions.activate(session, one);
        };
      };
      const remove = (): Promise<unknown> => usual.remove(actor, id, ifEmpty);
      const channels = [session, ...ending].map(({ channel }) => channel);
      await (ifEmpty ? whileEmpty(services, channels, pause, remove) : remove());
    },
    // A shared subscription ends with the last session that leaves it.
    isOrdered: true,
    during: (edit) =>
      kindFor(new Map((edit.wanted as readonly SessionDefinition[]).map((one) => [one.name, one]))),
  });
  return kindFor(new Map());
}

async function declareSession(
  services: Services,
  actor: Actor,
  definition: SessionDefinition,
): Promise<void> {
  const { sessions, subscriptions, shares } = services;
  const { name, subscriptions: given = [], expirySeconds, user } = definition;
  checkSession(services, actor, definition);
  const known = sessions.get(name);
  const before = known?.declared;
  const earlier = new Map(before?.subscriptions?.map(({ filter, qos = 1 }) => [filter, qos]));
  const left = [...earlier.keys()].filter((filter) => given.every((one) => one.filter !== filter));
  const ending = known === undefined ? [] : endingWith(services, known, left);
  const full = ending.find(({ channel }) => hasMessages(services, channel));
  if (full !== undefined)
    throw new BrokerError(
      'precondition',
      `the shared subscription '${shareIdOf(full.record.group, full.record.filter)}' has messages, and would end with this session's subscription. Let them be consumed, or list it in sharedSubscriptions`,
    );
  const session = await sessions.declare(name, {
    user: user && nameOf(user),
    dropsUser: user === undefined && before?.user !== undefined,
    // The expiry that its client has asked for stays until the file changes its own.
    expirySeconds: expirySeconds === before?.expirySeconds ? undefined : (expirySeconds ?? NEVER),
    createdBy: creatorOf(actor, services),
  });
  const changed = given.filter(
    ({ filter, qos = 1 }) => earlier.get(filter) !== qos || session.subscriptions?.has(filter) !== true,
  );
  await subscribe(services, session, changed);
  if (left.length > 0) {
    const pause = (): (() => void) => {
      const resumes = ending.map((share) => shares.pause(share));
      return () => resumes.forEach((resume) => resume());
    };
    await whileEmpty(
      services,
      ending.map(({ channel }) => channel),
      pause,
      () => subscriptions.remove(session, left),
    );
  }
  session.declared = definition;
  await services.parts.queues.inTurn(session.channel, () => subscriptions.save(session));
}

function stateOf(session: MqttSession, wanted: SessionDefinition | undefined): Definition {
  const { clientId: name, declared, expirySeconds } = session;
  const actual = session.listSubscriptions().map(({ filter, qos }) => ({ filter, qos }));
  const shown: SessionDefinition = declared ?? {
    name,
    subscriptions: actual.filter(({ filter }) => wanted?.subscriptions?.some((one) => one.filter === filter)),
    expirySeconds: wanted?.expirySeconds && expirySeconds,
    user: wanted?.user && session.user,
  };
  const subscriptions = (shown.subscriptions ?? [])
    .filter(({ filter }) => session.subscriptions?.has(filter))
    .map(({ filter, qos = 1 }) => ({ filter, qos }));
  return canonicalState({
    name,
    subscriptions: subscriptions.toSorted((a, b) => (a.filter < b.filter ? -1 : 1)),
    expirySeconds: shown.expirySeconds === NEVER ? undefined : shown.expirySeconds,
    user: shown.user && nameOf(shown.user),
  });
}

/** The shared subscriptions that end if the session gives up these filters. */
function endingWith(
  { shares }: Services,
  session: MqttSession,
  filters: readonly string[],
): readonly Share[] {
  return filters
    .flatMap((filter) => session.subscriptions?.get(filter) ?? [])
    .flatMap((one) => shares.of(one) ?? [])
    .filter(({ record, members }) => record.isKept !== true && members.size === 1);
}

function hasMessages({ parts }: Services, channel: ChannelName): boolean {
  return !parts.queues.isAlias(channel) && parts.queues.loadOf(channel).messages > 0;
}

/** Runs `remove` unless a queue has a message, or one is on its way there. `pause` stops further ones, and returns its undoing. */
async function whileEmpty(
  services: Services,
  channels: readonly ChannelName[],
  pause: () => () => void,
  remove: () => Promise<unknown>,
): Promise<void> {
  const requireEmpty = (): void => {
    if (channels.some((channel) => hasMessages(services, channel)))
      throw new BrokerError('precondition', 'It has messages that no client has acknowledged.');
  };
  requireEmpty();
  const resume = pause();
  try {
    await services.parts.writer.whenIdle();
    requireEmpty();
    await remove();
  } catch (error) {
    resume();
    throw error;
  }
}
