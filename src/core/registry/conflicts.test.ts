import { expect, it, vi } from 'vitest';
import { BrokerError } from '../errors.ts';
import { retryOnConflict, versionConflict } from './conflicts.ts';
import { RegistryStore } from './registry-store.ts';

function failOnce(error: BrokerError): Promise<string> {
  const update = vi.fn<() => Promise<string>>().mockRejectedValueOnce(error).mockResolvedValue('retried');
  return retryOnConflict({ registry: new RegistryStore() }, update);
}

it('retries a conflict by its code, not by its text', async () => {
  const { kind, message, errorCode, detail } = versionConflict({ kind: 'topic', key: 'a' }, 2, 1);
  expect(await failOnce(new BrokerError(kind, 'Reworded', { errorCode, detail }))).toBe('retried');
  await expect(failOnce(new BrokerError(kind, message))).rejects.toThrow(message);
});
