import type { Operations } from '../../requests/unary.js';
import type { TransformServices } from '../services.js';
import { testMessageTransforms } from './test-message-transforms.js';
import { validateMessageTransform } from './validate-message-transform.js';

/** polymq.pubsub.v1.MessageTransformService: two methods that Google serves over REST only. */
export const TRANSFORM_OPERATIONS: Operations<TransformServices> = {
  testMessageTransforms,
  validateMessageTransform,
};
