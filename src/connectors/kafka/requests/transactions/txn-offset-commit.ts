import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { NewOffset } from '../../groups/offsets.ts';
import type { Handler } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { commitTopics, topicResults } from '../groups/commit-topics.ts';
import { groupRefusal, withTransactionalId } from './transaction-call.ts';

/** No version has PRODUCER_FENCED. */
const FENCED_FROM = Infinity;

export const txnOffsetCommit: Handler<'TxnOffsetCommit'> = {
  versions: [0, 3],
  async handle(request, call) {
    const { transactionalId, producerId, producerEpoch, groupId, memberId, topics } = request;
    const refusal = await withTransactionalId(call, transactionalId, async () => groupRefusal(call, groupId));
    if (refusal !== ErrorCode.NONE) return { topics: topicResults(topics, () => refusal) };
    const add = (offsets: NewOffset[]): Promise<void> =>
      call.shared.transactions.addOffsets({
        transactionalId,
        producerId,
        producerEpoch,
        groupId,
        memberId,
        instanceId: request.groupInstanceId,
        generation: request.generationIdOrMemberEpoch,
        clientId: call.clientId.slice(0, GROUP_LIMITS.labelCharsMax),
        offsets,
      });
    const commit = async (offsets: NewOffset[]): Promise<number> => {
      const code = await withTransactionalId(call, transactionalId, () => add(offsets), FENCED_FROM);
      // Producers do not expect CONCURRENT_TRANSACTIONS from this request, and would give up.
      return code === ErrorCode.CONCURRENT_TRANSACTIONS ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : code;
    };
    return { topics: await commitTopics(topics, call, commit) };
  },
};
