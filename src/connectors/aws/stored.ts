import type { StoredData } from '../kit/descriptor.js';
import { SNS_PREFIX } from './names.js';
import { awsResources } from './resources.js';
import { sqsNeutralView } from './sqs/message-tags.js';

export const stored: StoredData = {
  translators: { aws: sqsNeutralView },
  resources: ({ registry }) => awsResources(registry),
  // The controller's leader works off the internal queues of SNS.
  placement: () => (_kind, channel) => (channel.startsWith(SNS_PREFIX) ? 'home' : undefined),
};
