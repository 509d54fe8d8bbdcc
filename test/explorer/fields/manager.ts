import { expect, vi } from 'vitest';
import { ResourceManager } from '../../../src/connectors/kit/resources/resource-manager.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

/** The admin API builds the only manager that has all kinds. */
export async function withEveryKind<T>(read: (manager: ResourceManager) => T): Promise<T> {
  const extend = vi.spyOn(ResourceManager.prototype, 'with');
  const server = await startServer({ alone: true });
  try {
    const response = await fetch(`${urlOf(server, 'api')}/api/v1/resource-kinds`);
    const { kinds } = (await response.json()) as { kinds: { kind: string }[] };
    const manager: ResourceManager = extend.mock.results.at(-1)!.value;
    expect(manager.kinds).toEqual(kinds.map(({ kind }) => kind));
    return read(manager);
  } finally {
    extend.mockRestore();
    await server.stop();
  }
}
