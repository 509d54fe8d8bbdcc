import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { bodyInBeginning, fieldInBeginning } from '../../../transport/grpc/message-beginning.ts';
import { UNNAMED } from '../../kit/refusals/excerpt.ts';
import { keysOf } from '../../kit/refusals/nearest-name.ts';
import type { RefusedSend } from '../../kit/refusals/refused-sends.ts';
import { brokerErrorOf, ResourceNotFound } from '../errors.ts';
import { publishedContent } from '../messages/message-events.ts';
import type { Catalog } from '../registry/catalog.ts';
import type { Operations } from '../requests/unary.ts';
import type { GcpServices } from '../services.ts';
import type { PublishRequestView } from '../wire/publish.ts';
import { PUBLISHER_OPERATIONS } from './operations/index.ts';
import { publish } from './operations/publish.ts';

export const PUBLISH_PATH = '/google.pubsub.v1.Publisher/Publish';

const TOPIC_NAME = /^projects\/([^/]+)\/topics\/(.*)$/s;
/** The field numbers of PublishRequest's `topic` and `messages`, and of PubsubMessage's `data`. */
const FIELDS = { topic: 1, messages: 2, data: 1 } as const;

/** The Publisher service of one client, which reports the publishes that it refuses. */
export function publisherOperations(client: ProtocolClient): Operations {
  const reporting = (services: GcpServices, request: PublishRequestView): Promise<Buffer> => {
    const published = publish(services, request);
    if (services.events.isObserved)
      published.catch((caught: unknown) => reportRefusedPublish(client, services.catalog, request, caught));
    return published;
  };
  return { ...PUBLISHER_OPERATIONS, publish: reporting };
}

export function reportRefusedPublish(
  client: ProtocolClient,
  catalog: Catalog,
  { topic, messages }: PublishRequestView,
  caught: unknown,
): void {
  const error = brokerErrorOf(caught);
  const explained =
    error instanceof ResourceNotFound
      ? new BrokerError(error.kind, `The topic does not exist. ${error.message}`)
      : error;
  client.reportRefused(explained, () =>
    refusedPublish(
      catalog,
      topic,
      messages.map((message) => () => publishedContent(message)),
    ),
  );
}

/** A publish of which only the beginning of the binary request was read. */
export function cutPublish(catalog: Catalog, beginning: Uint8Array): RefusedSend {
  const messages = bodyInBeginning(fieldInBeginning(beginning, FIELDS.messages), FIELDS.data);
  const topic = fieldInBeginning(beginning, FIELDS.topic).toString();
  return refusedPublish(catalog, topic, messages);
}

export function refusedPublish(
  catalog: Catalog,
  topic: string,
  messages: readonly (() => MessageContent)[],
): RefusedSend {
  const [, project, id = topic] = TOPIC_NAME.exec(topic) ?? [];
  const typed = project === undefined ? id : catalog.projects.keyIn(project, 'topics', id);
  const channelOf = (key: string): ChannelName => `gcp.${key}` as ChannelName;
  return {
    resource: channelOf(typed || UNNAMED),
    resourceKind: 'log',
    messages,
    known: () => ({ typed, keys: keysOf(catalog.topics(), (one) => one.id), channelOf }),
  };
}
