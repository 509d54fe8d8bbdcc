import type { Handler } from '../../session/handler.ts';
import { describeOfType } from '../groups/consumer-group-describe.ts';

/** Its response has a subset of the fields of ConsumerGroupDescribe's. */
export const shareGroupDescribe: Handler<'ShareGroupDescribe'> = {
  versions: [1, 1],
  handle: (request, call) => describeOfType('share', request, call),
};
