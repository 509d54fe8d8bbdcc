import { isIdentified } from '../../../../core/access/authority.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { refuseUnlessLenient } from '../../shared/lenience.ts';
import { FIFO_SUFFIX, SNS_PREFIX } from '../../shared/names.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { resourceKeyOf } from '../arn.ts';
import { storeTopic } from './store-topic.ts';
import { checkTopicName, readTopicAttributes } from './topic-attributes.ts';
import { checkTopicCount } from './topic-limits.ts';
import { SNS_POINTS } from '../strict-points.ts';
import type { TopicContext } from './topic-registry.ts';

/** A topic that a subscription names before it exists. */
export interface ImpliedTopic {
  readonly fifo: boolean;
  readonly archives: false;
  create(): Promise<void>;
}

/** The topic that a Subscribe request may create. Undefined if it exists, or if the request must be refused as on AWS. */
export function impliedTopicOf(call: Call<TopicContext>): ImpliedTopic | undefined {
  const { services, input, client } = call;
  // The access rules let a client subscribe without the right to create topics. In the admin API, a missing topic is a mistake.
  if (isIdentified(client) || call.connection === undefined) return undefined;
  const key = resourceKeyOf(call, input, 'TopicArn');
  if (services.topics.find(key) !== undefined) return undefined;
  const point = SNS_POINTS['sns-topic-missing'];
  if (!services.config.lenient) {
    if (!services.strict.enforces(point)) return undefined;
    throw new AwsError(SNS_ERRORS.notFound, `Topic does not exist${services.strict.label(point)}`);
  }
  const fifo = key.endsWith(FIFO_SUFFIX);
  return {
    fifo,
    archives: false,
    async create() {
      checkTopicName(nameOfKey(key), fifo);
      checkTopicCount(services.topics, fifo);
      refuseUnlessLenient(services, new AwsError(SNS_ERRORS.notFound, 'Topic does not exist'), {
        point,
        resource: SNS_PREFIX + key,
        what: `it subscribes to the topic '${key}', which did not exist and is created now`,
      });
      const attributes = readTopicAttributes(new Map(fifo ? [['FifoTopic', 'true']] : []));
      await storeTopic(services, key, { attributes, tags: {}, isImplied: true });
    },
  };
}
