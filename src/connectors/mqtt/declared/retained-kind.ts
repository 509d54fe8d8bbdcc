// Declared retained messages. A file gives a topic its first value, and a new one whenever the entry changes. Clients may replace it.
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { invalidArgument } from '../../../core/errors.ts';
import type { Change } from '../../../core/registry/types.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import type { Declaration, DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, fingerprint, isSameState } from '../../kit/declared/states.ts';
import type { Actor, ConnectorResources, Definition } from '../../kit/resources/resources.ts';
import type { RetainedDefinition } from '../config.ts';
import { pack } from '../messages/packed.ts';
import { RETAINED } from '../resources/kinds.ts';
import { retainedMessageOf } from '../resources/operations.ts';
import type { Services } from '../services.ts';
import { topicChannel } from '../topics/names.ts';
import { NO_BYTES } from '../wire/packets.ts';

/** The JSON of each declared message, by a hash of its topic and the number of the part. A message may be larger than an entry. */
const DECLARED_KIND = 'mqtt.declared-retained';
const PART_CHARS = 128 * 1024;
/** A state has the fingerprint of a longer payload. */
const SHOWN_BYTES_MAX = 200;

export function wantedRetained(declarations: readonly Declaration[]): readonly Declaration[] {
  for (const { place, definition } of declarations)
    if ((definition['payload'] === undefined) === (definition['payloadBase64'] === undefined))
      throw invalidArgument(`${place}: A retained message needs either payload or payloadBase64.`);
  return declarations;
}

/** A reset ends by emptying every queue, so these stay in memory until the next start declares them again. */
export function restoreDeclaredRetained(services: Services): void {
  const { retained, context, queues } = services.parts;
  const byTopic = Map.groupBy(queues.registry.list<string>(DECLARED_KIND), ({ key }) => key.split(' ')[0]);
  for (const prefix of byTopic.keys()) {
    const definition = declaredAt(services, `${prefix ?? ''} `) as RetainedDefinition;
    const note = { clientId: 'configuration', id: undefined, at: context.clock.now() };
    retained.set(definition.name, pack(retainedMessageOf(services, definition), note));
  }
}

export function retainedKind(services: Services, resources: ConnectorResources): DeclaredKind {
  const { retained, writer, context } = services.parts;
  const declared = (topic: string): RetainedDefinition | undefined => declaredAt(services, prefixOf(topic));
  const requireControl = ({ client }: Pick<Actor, 'client'>, topic: string): void =>
    client.require('queue', 'write', topicChannel(topic));
  const usual: DeclaredKind = collectionKind(resources, RETAINED, {
    async conform(actor, topic, given) {
      const definition = given as RetainedDefinition;
      const before = declared(topic);
      requireControl(actor, topic);
      retainedMessageOf(services, definition);
      if (before !== undefined && isSameState(stateOf(before), stateOf(definition))) return;
      if (before !== undefined) await usual.create(actor, definition);
      await record(services, topic, definition);
    },
  });
  /** A client's message on a topic that `wanted` is the first to declare is as good as the declared one. */
  const kindFor = (wanted: ReadonlyMap<string, RetainedDefinition>): DeclaredKind => ({
    ...usual,
    present(topic) {
      const present = usual.present(topic);
      if (present === undefined) return undefined;
      const definition = declared(topic) ?? wanted.get(topic);
      return {
        ...present,
        state: definition === undefined ? { name: topic } : stateOf(definition),
        isStore: false,
        isTemporary: true,
        requireControl: (client) => requireControl({ client }, topic),
      };
    },
    async create(actor, given) {
      const definition = given as RetainedDefinition;
      // A scratch copy gets a client's message from its state, which has only the topic.
      if ((definition.payload ?? definition.payloadBase64) === undefined)
        return usual.create(actor, { ...definition, payload: '?' });
      await usual.create(actor, definition);
      return record(services, definition.name, definition);
    },
    /** A client's later message stays. Subscribers get no empty message, which they would take for a new value. */
    async remove(actor, topic) {
      requireControl(actor, topic);
      const current = usual.present(topic)?.state as RetainedDefinition | undefined;
      const definition = declared(topic);
      if (
        current !== undefined &&
        definition !== undefined &&
        isSameState(stateOf(current), stateOf(definition))
      ) {
        const message = { ...retainedMessageOf(services, definition), payload: NO_BYTES };
        const change = retained.change(message, {
          clientId: actor.senderId,
          id: undefined,
          at: context.clock.now(),
        });
        await writer.store(change === undefined ? [] : [change.record]).catch((error: unknown) => {
          change?.undo();
          throw error;
        });
      }
      await record(services, topic, undefined);
    },
    forget: (topic) => record(services, topic, undefined),
    during: (edit) =>
      kindFor(new Map((edit.wanted as readonly RetainedDefinition[]).map((one) => [one.name, one]))),
  });
  return kindFor(new Map());
}

/** The state of a state is that state, so a scratch copy can be made from it. */
function stateOf({
  name,
  payload,
  payloadBase64 = '',
  qos = 1,
  contentType,
  userProperties = {},
}: RetainedDefinition): Definition {
  const bytes = payload === undefined ? Buffer.from(payloadBase64, 'base64') : Buffer.from(payload);
  return canonicalState({
    name,
    payload:
      bytes.length <= SHOWN_BYTES_MAX && isUtf8(bytes)
        ? bytes.toString()
        : fingerprint(bytes.toString('base64')),
    qos,
    contentType: contentType || undefined,
    userProperties,
  });
}

function prefixOf(topic: string): string {
  return `${hash('sha256', topic, 'base64url')} `;
}

function declaredAt({ parts }: Services, prefix: string): RetainedDefinition | undefined {
  const json = Array.from(
    parts.queues.registry.scan<string>(DECLARED_KIND, '', prefix),
    ({ value }) => value,
  ).join('');
  return json === '' ? undefined : (JSON.parse(json) as RetainedDefinition);
}

async function record(
  { parts }: Services,
  topic: string,
  definition: RetainedDefinition | undefined,
): Promise<void> {
  const json = definition === undefined ? '' : JSON.stringify(definition);
  const changes = new Map<string, Change>();
  for (const { key } of parts.queues.registry.scan(DECLARED_KIND, '', prefixOf(topic)))
    changes.set(key, { do: 'remove', kind: DECLARED_KIND, key });
  for (let at = 0; at < json.length; at += PART_CHARS) {
    const key = prefixOf(topic) + String(at).padStart(10, '0');
    changes.set(key, { do: 'put', kind: DECLARED_KIND, key, value: json.slice(at, at + PART_CHARS) });
  }
  if (changes.size > 0) await ownBrokerOf(parts).change([...changes.values()]);
}
