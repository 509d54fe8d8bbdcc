/** The checks and reports that a client's PUBLISH and its will share. */
import type { Peer } from '../connection/peer.ts';
import type { Message } from '../messages/message.ts';
import { contentOf } from '../messages/view.ts';
import { topicProblem } from '../topics/filters.ts';
import { topicChannel } from '../topics/names.ts';
import type { Properties } from '../wire/properties.ts';
import { protocolError } from '../wire/reasons.ts';

/** Throws a protocol error for a topic or a response topic that is empty or has wildcards. */
export function requireTopics(topic: string, { responseTopic }: Properties): void {
  const problem = topicProblem(topic);
  if (problem !== undefined) throw protocolError(`The topic ${problem}`);
  const responseProblem = responseTopic === undefined ? undefined : topicProblem(responseTopic);
  if (responseProblem !== undefined) throw protocolError(`The response topic ${responseProblem}`);
}

export function reportRefused({ client, connection }: Peer, message: Message, error: unknown): void {
  connection.shared.counters.refused_messages_total++;
  client.reportRefused(error, () => ({
    resource: topicChannel(message.topic),
    messages: [() => contentOf(message)],
  }));
}
