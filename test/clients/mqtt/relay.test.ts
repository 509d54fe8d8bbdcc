import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { sessionChannel } from '../../../src/connectors/mqtt/topics/names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { ROOM_WAIT_LIMITS } from '../../../src/transport/publishes/room-wait.ts';
import { startServer } from '../../support/broker/server.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';

describe.each([
  ['in', sessionChannel('relay')],
  ['$share/g/in', channelName('mqtt.~share.g~in')],
])('a relay of %s that sends its PUBACK right behind the copy', (filter, source) => {
  async function start(clock?: ManualClock) {
    const journal = new MemoryJournal();
    const server = await startServer({ connectors: ['mqtt'], journal, ...(clock && { clock }) });
    const resume = (): void => {
      journal.faults.holdCommits = false;
      journal.commit();
    };
    onTestFinished(() => {
      resume();
      return server.stop(0);
    });
    const { port } = server.address('mqtt');
    const relay = await RawMqtt.open(port, persistent('relay'));
    const other = await RawMqtt.open(port, persistent('other'));
    await relay.subscribe(filter, { qos: 1 });
    await other.subscribe('out', { qos: 1 });
    await other.publish('in', 'original');
    const { messageId } = await relay.expect({ payload: 'original' });
    const puback = { cmd: 'puback', messageId: messageId! } as const;
    const forward = (options = {}): void => relay.send(relay.publishOf('out', 'copy', options), puback);
    return {
      journal,
      server,
      relay,
      other,
      resume,
      forward,
      puback,
      stats: () => server.broker.queueStats(source),
    };
  }

  it.each(['stays', 'is lost'])(
    'keeps the original until the copy is stored, if its connection %s',
    async (end) => {
      const { journal, server, relay, other, resume, forward, stats } = await start();
      journal.faults.holdCommits = true;
      const before = journal.stats().entries;
      forward();
      await expect.poll(() => journal.stats().entries).toBeGreaterThan(before);
      if (end === 'is lost') {
        relay.socket.destroy();
        await expect.poll(() => server.broker.queueStats(source)?.consumers).toBe(0);
      }
      expect(stats()).toMatchObject({ inFlight: 1, acknowledged: 0 });
      resume();
      await other.expect({ payload: 'copy' });
      await expect.poll(stats).toMatchObject({ ready: 0, inFlight: 0, acknowledged: 1 });
    },
  );

  it('gets the original again if the copy is refused by closing the connection', async () => {
    const { journal, relay, forward, stats } = await start();
    journal.faults.lowSpace = true;
    forward({ qos: 0, retain: true });
    await relay.expect({ cmd: 'disconnect' });
    await expect.poll(() => stats()?.inFlight).toBe(0);
    expect(stats()).toMatchObject({ ready: 1, acknowledged: 0 });
  });

  it.each(['before', 'after'])(
    'gets it again if an alarm refuses the copy %s the PUBACK has come',
    async (when) => {
      const clock = new ManualClock(Date.now());
      const { journal, relay, forward, puback, stats } = await start(clock);
      journal.faults.lowSpace = true;
      if (when === 'after') forward();
      else relay.send(relay.publishOf('out', 'copy'));
      relay.send({ cmd: 'pingreq' });
      await relay.expect({ cmd: 'pingresp' });
      clock.advance(when === 'after' ? ROOM_WAIT_LIMITS.inTheWayMs : ROOM_WAIT_LIMITS.firstMs);
      await relay.expect({ cmd: 'puback', reasonCode: 0x83 });
      if (when === 'before') relay.send(puback);
      await expect.poll(() => stats()?.inFlight).toBe(0);
      expect(stats()).toMatchObject({ ready: 1, acknowledged: 0 });
      await relay.closed;
    },
  );

  it('can acknowledge a message that it has got after the refusal', async () => {
    const { journal, relay, other, puback, stats } = await start();
    journal.faults.lowSpace = true;
    relay.send(puback, relay.publishOf('out', 'unrelated'));
    await relay.expect({ cmd: 'puback', reasonCode: 0x83 });
    journal.faults.lowSpace = false;
    await other.publish('in', 'later');
    await relay.receive({ payload: 'later' });
    await expect.poll(stats).toMatchObject({ ready: 0, acknowledged: 2 });
  });
});
