import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { expect, it, onTestFinished } from 'vitest';
import { openNatsStream } from '../../src/journal/jetstream/index.js';
import { natsMissing, startNats } from '../support/nats-server.js';

const EACH = 10;
const PATIENTLY = { timeout: 60_000 };

it.skipIf(natsMissing !== undefined)(
  'a NATS server that restarts keeps what was not removed of a journal',
  async () => {
    const nats = await startNats({ servers: 3 });
    onTestFinished(() => nats.stop());
    const nc = await connect({ servers: nats.url.split(','), reconnectTimeWait: 100 });
    onTestFinished(() => nc.close());
    const stream = await openNatsStream({ nc, name: 'j', subject: 'j.>', replicas: 3 });
    const { streams } = await jetstreamManager(nc);
    const publish = (subject: string): Promise<number> => stream.publish(subject, Uint8Array.of(1), {});
    const seqs = { goes: [] as number[], stays: [] as number[], partly: [] as number[] };
    for (let i = 0; i < EACH; i++)
      for (const [subject, own] of Object.entries(seqs)) own.push(await publish(`j.${subject}`));
    await stream.purge('j.goes', undefined, seqs.goes.slice(2));
    await stream.purge('j.partly', seqs.partly.at(-1));
    expect((await streams.info('j', { subjects_filter: '>' })).state.subjects).toEqual({
      'j.stays': EACH,
      'j.partly': 1,
    });

    // One that does not lead, so that nobody has to be elected; it is to have all of the above when it goes.
    const replicas = async () => (await streams.info('j')).cluster?.replicas ?? [];
    const areCurrent = async (): Promise<boolean> =>
      (await replicas()).every((one) => one.current && !one.offline);
    await publish('j.later');
    await expect.poll(areCurrent, PATIENTLY).toBe(true);
    const index = nats.names.indexOf((await replicas())[0]?.name ?? '');
    await nats.kill(index);
    await nats.restart(index);
    await expect.poll(() => publish('j.later').then(areCurrent, () => false), PATIENTLY).toBe(true);

    // What the leader does not have is taken to be gone.
    const leads = async (): Promise<boolean> => {
      const leader = (await streams.info('j')).cluster?.leader;
      if (leader !== undefined && leader !== nats.names[index])
        await nc.request('$JS.API.STREAM.LEADER.STEPDOWN.j');
      return leader === nats.names[index];
    };
    await expect.poll(() => leads().catch(() => false), { ...PATIENTLY, interval: 300 }).toBe(true);
    expect((await stream.next(1))?.seq).toBe(seqs.stays[0]);
  },
);
