/* What a client sees of a stored message. */
import type { Attribute, ClientName, Resource } from '../script.ts';
import { ABILITIES } from './abilities.ts';
import { viewAs, type Copy, type Death } from './copy.ts';
import { kindName } from './model.ts';

/** SQS shows ten tags of another protocol, of which that protocol's own fields take some. */
const ALIAS_ATTRIBUTES_MAX = 2;

const AMQP_REASONS: Partial<Record<Death, string>> = { deliveries: 'delivery_limit', length: 'maxlen' };
const SERVICE_BUS_REASONS: Partial<Record<Death, string>> = {
  deliveries: 'MaxDeliveryCountExceeded',
  expired: 'TTLExpiredException',
  filter: 'FilterException',
};

/** The attributes that say why and where a message was dead-lettered. */
function deathMarks(via: ClientName, { deaths = [], hops }: Copy): Attribute[] {
  const last = deaths.at(-1);
  const { protocol } = ABILITIES[via];
  if (last === undefined || !deaths.every((one) => one.hops === hops && one.queue.startsWith(protocol)))
    return [];
  if (protocol === 'pubsub') return [['CloudPubSubDeadLetterSourceSubscription', last.queue]];
  const reason = SERVICE_BUS_REASONS[last.death];
  if (protocol === 'servicebus' && reason) return [['DeadLetterReason', reason]];
  if (via !== 'amqp') return [];
  const reasons = deaths.map(({ death }) => AMQP_REASONS[death] ?? death);
  const entries = deaths.map(({ queue }, i) => `${queue} ${reasons[i]!}`).reverse();
  return [
    ['x-first-death-queue', deaths[0]!.queue],
    ['x-first-death-reason', reasons[0]!],
    ['x-last-death-queue', last.queue],
    ['x-last-death-reason', reasons.at(-1)!],
    ...[...new Set(entries)].map((entry): Attribute => [
      'x-death',
      `${entry} ${entries.filter((one) => one === entry).length}`,
    ]),
  ];
}

export function seenBy(via: ClientName, stored: Copy): Copy {
  const { protocol, lacks = [] } = ABILITIES[via];
  const copy = viewAs(stored, protocol);
  const carried = Object.entries(stored.carried ?? {})
    .filter(([name]) => name !== 'id' || protocol !== 'native')
    .map(([name, value]): Attribute => [`polymq-${name.replace(/[A-Z]/, '-$&').toLowerCase()}`, value!]);
  return {
    ...copy,
    ...Object.fromEntries(lacks.map((property) => [property, undefined])),
    marks: via === 'webhook' ? [] : [...carried, ...deathMarks(via, stored)],
    ...(via === 'stomp' && {
      attributes: copy.attributes
        ?.filter(([, , type]) => type !== 'bytes')
        .map(([name, value]) => [name, value]),
    }),
  };
}

/** Another protocol's message has only its body and attributes in plain form. */
function seenThroughAlias(via: ClientName, stored: Copy): Copy {
  const { body, attributes = [], envelopes, lane, protocols, hops, mayRepeat } = seenBy(via, stored);
  const hasMoreTags = [
    stored.hasAddedAttributes,
    stored.contentEncoding,
    stored.replyTo,
    stored.subject,
    stored.priority,
  ].some(Boolean);
  const fits = attributes.length <= ALIAS_ATTRIBUTES_MAX && !hasMoreTags && hops === 0;
  const shown =
    via === 'sqs'
      ? attributes.filter(([name, value]) => fits && value !== '' && !name.includes(':'))
      : attributes;
  return { body, attributes: shown, envelopes, lane, protocols, hops, mayRepeat, isAliased: true };
}

/** What a receiver of this queue or alias gets. */
export function deliveredTo(via: ClientName, from: Resource, stored: Copy): Copy {
  if (stored.protocols.at(-1) !== ABILITIES[via].protocol) return seenThroughAlias(via, stored);
  const copy = seenBy(via, stored);
  const kind = kindName(from.name);
  const isKnown =
    stored.deliveries !== undefined && !stored.mayRepeat && !/alias|dead-letters|shared/.test(kind);
  const isFlagged = kind === 'amqp-queue' || kind === 'mqtt-session';
  return {
    ...copy,
    ...(kind === 'pubsub-subscription' &&
      from.transforms && { marks: [...copy.marks!, ['delivered', 'yes']] }),
    deliveryCount:
      isKnown && (!isFlagged || (from.type === 'quorum' && via === 'amqp')) ? stored.deliveries : undefined,
    isRedelivered:
      isKnown && isFlagged && (via !== 'amqp10' || !stored.wasDeadLetter) ? stored.wasDelivered : undefined,
  };
}
