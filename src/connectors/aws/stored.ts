import type { StoredData } from '../kit/descriptor.js';
import { ON_CONTROLLER } from '../../core/ports/placement.js';
import type { AwsConfig } from './config.js';
import { SNS_PREFIX } from './names.js';
import { awsResources } from './resources.js';
import { sqsNeutralView } from './sqs/messages/message-tags.js';

export const stored: StoredData<{ readonly connectors: { readonly aws: AwsConfig } }> = {
  translators: { aws: sqsNeutralView },
  resources: ({ registry }, { connectors }) => awsResources(registry, connectors.aws),
  // The controller's leader consumes the internal queues of SNS.
  placement: () => (_kind, channel) => (channel.startsWith(SNS_PREFIX) ? ON_CONTROLLER : undefined),
};
