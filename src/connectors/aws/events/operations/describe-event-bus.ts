import { onBus } from '../access.ts';
import { namedBus, shownBus } from '../buses.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const describeEventBus: ServiceOperation = {
  name: 'DescribeEventBus',
  access: onBus('any', 'Name'),
  run: (call) => shownBus(call.services.config, namedBus(call, 'Name')),
};
