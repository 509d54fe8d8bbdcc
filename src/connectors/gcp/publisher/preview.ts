import { ByteWriter } from '../../../base/bytes.ts';
import { encodeMessage, MessageView } from '../../../core/message-codec.ts';
import type { AdminMessage, Destination, PublishRequest } from '../../kit/resources/resources.ts';
import { requireAccess } from '../requests/access.ts';
import { filterExplainer } from '../messages/filter.ts';
import {
  GCP_PROTOCOL,
  messageAttributes,
  outgoingMessages,
  translateOrigin,
} from '../messages/message-mapping.ts';
import { routeOf } from '../registry/catalog.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import type { PublishedMessage } from '../wire/publish.ts';
import { requestOf } from './admin-publish.ts';
import { checkRequest } from './publish-checks.ts';
import { brokerErrorOf } from '../errors.ts';

const TRANSLATORS = new Map([[GCP_PROTOCOL, translateOrigin]]);

/** Runs the checks, the topic's transforms and the subscriptions' filters of Publish without storing anything. */
export async function previewPublish(
  services: GcpServices,
  { resource, client }: PublishRequest,
  message: AdminMessage,
): Promise<readonly Destination[]> {
  const { catalog, config, extensions, clock } = services;
  try {
    const name = catalog.projects.reachableName(config.defaultProject, 'topics', resource.id);
    requireAccess({ client, projects: catalog.projects }, 'publish', { topic: name });
    const topic = catalog.requireTopic(name);
    const request = requestOf(name, [message]);
    checkRequest(request, config.maxMessageBytes);
    let messages: readonly (PublishedMessage | undefined)[] = request.messages;
    for (const step of extensions.publishSteps) messages = await step(topic, messages);
    const kept = messages.filter((one) => one !== undefined);
    const [stored] = outgoingMessages({
      channel: resource.channel,
      messages: kept,
      messageIds: [],
      publishTime: clock.now(),
    }).map((outgoing) => {
      const w = new ByteWriter();
      encodeMessage(w, outgoing, 0, 0);
      return new MessageView(w.buffer.subarray(0, w.length), TRANSLATORS);
    });
    return [...catalog.subscriptionsOf(topic.id)].map((info) => {
      const channel = subscriptionChannel(info.id);
      if (stored === undefined) return { channel, reason: "the topic's transform drops it" };
      if (info.resource.detached) return { channel, reason: 'the subscription is detached' };
      const route = routeOf(catalog.broker, info);
      if (route === undefined || route(stored, 0) !== undefined) return { channel };
      return {
        channel,
        reason:
          filterExplainer(info.resource.filter)(messageAttributes(stored)) ??
          "the subscription's filter does not match",
      };
    });
  } catch (caught) {
    throw brokerErrorOf(caught);
  }
}
