import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const start = (native: { queues?: { name: string }[]; logs?: { name: string }[] }) =>
  startServer({ connectors: ['native'], alone: true, config: { connectors: { native } } });

describe('declared native channels', () => {
  it('are created at the start', async () => {
    const running = await start({ queues: [{ name: 'orders' }], logs: [{ name: 'audit' }] });
    onTestFinished(() => running.stop(0));
    expect(await new AdminApi(running).names('kind=native-queue')).toEqual(['orders']);
    expect(await new AdminApi(running).names('kind=native-log')).toEqual(['audit']);
  });

  it.each(['queues', 'logs'])('stop the start if one of the %s has a bad name', async (list) => {
    await expect(start({ [list]: [{ name: 'a' }, { name: 'sqs.b' }] })).rejects.toThrow(
      `connectors.native.${list}[1] (sqs.b): names that start with 'sqs.' belong to another protocol`,
    );
    await expect(start({ [list]: [{ name: 'a b' }] })).rejects.toThrow(
      `connectors.native.${list}[0] (a b): `,
    );
  });
});
