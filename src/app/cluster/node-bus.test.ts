import { expect, it } from 'vitest';
import type { Bus, Coordinator, Member } from '../../cluster/contract.ts';
import { missingService } from '../../cluster/features.ts';
import { BrokerError } from '../../core/errors.ts';
import { nodeBusOf } from './node-bus.ts';

it.each([
  ['starting', '0.9.0', 'Node starting cannot answer news requests yet. Try again'],
  ['older', '0.8.0', 'Node older cannot answer news requests yet. Try again'],
  ['older', '0.9.0', 'Cannot use news. Node older runs an older version of Polymq. Upgrade that node'],
  ['silent', '0.9.0', 'Timed out'],
] as const)('says why the node "%s" does not answer a service of %s', async (node, since, message) => {
  const request = ({ id }: Member, service: string): Promise<never> =>
    Promise.reject(id === 'silent' ? new BrokerError('unavailable', 'Timed out') : missingService(service));
  const members = [
    { id: 'starting', about: { features: 'clock news' } },
    { id: 'older', about: { features: 'clock' } },
  ];
  const bus = nodeBusOf({
    bus: { request } as unknown as Bus,
    coordinator: { self: { id: 'self' }, members: () => members } as unknown as Coordinator,
  });
  await expect(bus.request(node, { name: 'news', since }, new Uint8Array(0), 1)).rejects.toMatchObject({
    message,
    errorCode: node === 'silent' ? undefined : 'missing-service',
  });
});
