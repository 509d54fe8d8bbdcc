import { SNS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import { topicDeletion } from '../topics/topic-deletion.ts';

/** DeleteTopic: deleting a missing topic succeeds. A topic's ArchivePolicy must be removed first. */
export const deleteTopic = topicDeletion((topic) => {
  if (topic.archives)
    throw new AwsError(SNS_ERRORS.invalidState, 'Invalid state: Cannot delete a topic with an ArchivePolicy');
});
