import { onBus } from '../access.js';
import { namedBus, shownBus } from '../buses.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const describeEventBus: ServiceOperation = {
  name: 'DescribeEventBus',
  access: onBus('any', 'Name'),
  run: (call) => shownBus(call.services.config, namedBus(call, 'Name')),
};
