import { describe, expect, it } from 'vitest';
import { kafkaRoundTrip } from '../../support/protocol-helpers/kafka-round-trip.ts';
import { podman, startHealthy } from './podman.ts';
import { DEV_IMAGE } from './workspace.ts';

describe('Kafka in the dev image, without variables', () => {
  it('tells the host and another container each an address that it can reach', async () => {
    const id = await startHealthy('--publish=9092:9092', '--health-cmd=nc -z localhost 9092', DEV_IMAGE);
    const address = `${await podman('inspect', '--format={{.NetworkSettings.IPAddress}}', id)}:9092`;
    const toldTo = (network: string, server: string): Promise<string> =>
      podman(
        'run',
        '--rm',
        `--network=${network}`,
        DEV_IMAGE,
        'kafka-broker-api-versions',
        '--bootstrap-server',
        server,
      );
    expect(await toldTo('host', '127.0.0.1:9092')).toContain('localhost:9092 (id: 1');
    expect(await toldTo('bridge', address)).toContain(`${address} (id: 1`);
    expect(await kafkaRoundTrip('localhost:9092', 'hello')).toBe('hello');
  });
});
