import type { Operations } from '../../requests/unary.ts';
import type { TransformServices } from '../services.ts';
import { testMessageTransforms } from './test-message-transforms.ts';
import { validateMessageTransform } from './validate-message-transform.ts';

/** polymq.pubsub.v1.MessageTransformService: two methods that Google serves over REST only. */
export const TRANSFORM_OPERATIONS: Operations<TransformServices> = {
  testMessageTransforms,
  validateMessageTransform,
};
