import { LocalCoordinator } from '../support/cluster/local-coordinator.ts';
import { coordinatorContract } from './coordinator.contract.ts';

coordinatorContract({ name: 'local', create: async () => new LocalCoordinator({ id: 'here' }) });
