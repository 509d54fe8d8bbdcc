import type { Call, Handler } from '../../session/handler.ts';
import { requireTopic, requireTopicById } from '../../session/rights.ts';
import { NO_TOPIC_ID } from '../../topics/topics.ts';
import type { DeleteTopicsRequestDeleteTopicState as Target } from '../../wire/gen/messages.ts';
import { changeEach, invalidRequest } from './outcomes.ts';
import { CLUSTER } from '../../access/acl.ts';
import { KAFKA_RIGHTS } from '../../session/declarations.ts';

const SUBJECTS = {
  keyOf: ({ name, topicId }: Target) => `${topicId} ${name}`,
  fieldsOf: (target: Target) => target,
};

export const deleteTopics: Handler<'DeleteTopics'> = {
  versions: [0, 6],
  async handle({ topics, topicNames }, call) {
    const { client, shared } = call;
    const remove = async ({ name, topicId }: Target): Promise<Target> => {
      if ((name === null) === (topicId === NO_TOPIC_ID))
        throw invalidRequest('Give either the name or the id of the topic to delete.');
      if (name !== null) requireDescribed(call, name);
      const topic = name === null ? requireTopicById(call, topicId) : requireTopic(call, name);
      await shared.topics.delete(client.broker, topic);
      return { name: topic.name, topicId: topic.id };
    };
    const targets = [...topics, ...topicNames.map((name) => ({ name, topicId: NO_TOPIC_ID }))];
    return { responses: await changeEach(targets, call, SUBJECTS, remove) };
  },
};

/** With ACLs, whoever deletes by name must be allowed to describe the topic, and so learns if it is missing. */
function requireDescribed({ connection }: Call, name: string): void {
  const { access } = connection.login;
  if (access.needsAcls && !access.may('Delete', CLUSTER, () => false))
    requireTopic({ client: access.clientFor('Metadata'), rights: KAFKA_RIGHTS.Metadata }, name);
}
