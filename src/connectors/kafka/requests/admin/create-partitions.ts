import type { Handler } from '../../session/handler.ts';
import { requireTopic } from '../../session/rights.ts';
import type { Topic } from '../../topics/topics.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import type { CreatePartitionsRequestCreatePartitionsTopic as Growth } from '../../wire/gen/messages.ts';
import { invalidAssignment, requireAssignments } from './assignments.ts';
import { BY_NAME, changeEach } from './outcomes.ts';

export const createPartitions: Handler<'CreatePartitions'> = {
  versions: [0, 3],
  async handle({ topics, validateOnly }, call) {
    const { client, shared } = call;
    const grow = async (one: Growth): Promise<undefined> => {
      requireTopic(call, one.name);
      await shared.topics.update(client.broker, one.name, (topic) => grown(topic, one), { validateOnly });
    };
    return { results: await changeEach(topics, call, BY_NAME, grow) };
  },
};

function grown({ name, partitions }: Topic, { count, assignments }: Growth): { partitions: number } {
  const added = count - partitions;
  if (added === 0)
    throw new KafkaError(ErrorCode.INVALID_PARTITIONS, `Topic '${name}' already has ${count} partitions.`);
  if (added > 0 && assignments !== null) {
    if (assignments.length !== added)
      throw invalidAssignment(`lists ${assignments.length} partitions, but the request adds ${added}`);
    requireAssignments(assignments);
  }
  return { partitions: count };
}
