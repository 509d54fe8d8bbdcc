import { expect, it } from 'vitest';
import type { Bus, Coordinator, Member } from '../../cluster/contract.js';
import { missingService } from '../../cluster/features.js';
import { BrokerError } from '../../core/errors.js';
import { peersOn } from './peers.js';

it('tells a node that is starting from a silent one, and counts both as unreachable', async () => {
  const request = ({ id }: Member, service: string): Promise<never> =>
    Promise.reject(id === 'starting' ? missingService(service) : new BrokerError('unavailable', 'Timed out'));
  const coordinator = { self: { id: 'self' }, members: () => [{ id: 'starting' }, { id: 'silent' }] };
  const peers = peersOn({ request } as unknown as Bus, coordinator as unknown as Coordinator);
  await expect(peers.ask('starting', 'trace', {})).rejects.toThrow('cannot answer trace requests yet');
  await expect(peers.ask('silent', 'trace', {})).rejects.toThrow(/^Timed out/);
  expect(await peers.askAll('trace', {})).toEqual({ answers: [], unreachable: 2 });
});
