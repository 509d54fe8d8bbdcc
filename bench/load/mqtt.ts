import { generate } from 'mqtt-packet';
import { BODY_BYTES, bodyText, readSequence, writeSequence } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { connectMqtt } from '../client/mqtt.ts';
import { expect, phase, waitUntil, type Load } from './job.ts';

/** The publisher stays at most this many messages ahead of its acknowledgements and of its subscribers. */
const AHEAD_MAX = 1000;
const PACKET_IDS = 65_535;

/** One publisher and some subscribers. It counts deliveries. */
export function mqttLoad({
  qos,
  copies,
  clean,
}: {
  readonly qos: 0 | 1;
  readonly copies: number;
  readonly clean: boolean;
}): Load {
  return async ({ job, label }) => {
    const ledger = new Ledger(false, copies);
    const topic = `bench/${label}`;
    const template = generate({
      cmd: 'publish',
      topic,
      payload: bodyText(),
      qos,
      messageId: 1,
      dup: false,
      retain: false,
    });
    const bodyAt = template.length - BODY_BYTES;
    let sendsUntil = 0;
    const send = (): void => {
      const limit = Math.min(ledger.confirmed, ledger.received / copies) + AHEAD_MAX;
      while (ledger.sent < limit && performance.now() < sendsUntil) {
        const [packet, sequence] = [Buffer.from(template), ledger.send()];
        writeSequence(packet, bodyAt, sequence);
        if (qos === 0) ledger.confirm(sequence);
        else packet.writeUInt16BE((sequence % PACKET_IDS) + 1, bodyAt - 2);
        sender.writer.write(packet);
      }
    };
    // The standard has PUBACKs come in the order of the messages.
    const sender = await connectMqtt(job.port, { clientId: label, clean: true }, () =>
      ledger.confirm(ledger.confirmed),
    );
    const subscribers = await Promise.all(
      Array.from({ length: copies }, async (_, copy) => {
        const subscriber = await connectMqtt(
          job.port,
          { clientId: `${label}-${copy}`, clean },
          (_type, bytes, _at, end) => {
            const at = end - BODY_BYTES;
            ledger.receive(readSequence(bytes, at), copy);
            if (qos === 1) subscriber.writer.write(Uint8Array.of(0x40, 2, bytes[at - 2]!, bytes[at - 1]!));
          },
        );
        await subscriber.subscribe(topic, qos);
        return subscriber;
      }),
    );
    const sockets = [sender, ...subscribers].map(({ socket }) => socket.on('data', send));
    const isOver = (): boolean =>
      performance.now() > sendsUntil && ledger.complete && ledger.confirmed === ledger.sent;
    const both = await phase('publish + receive', job, async () => {
      sendsUntil = performance.now() + job.seconds * 1000;
      send();
      await waitUntil(isOver, job.seconds + job.drainSecondsMax);
      return ledger.received;
    });
    expect(!sockets.some(({ destroyed }) => destroyed), 'the server closed a connection');
    for (const socket of sockets) socket.destroy();
    // A clean session replaces the persistent one.
    for (let copy = 0; copy < copies && !clean; copy++)
      (await connectMqtt(job.port, { clientId: `${label}-${copy}`, clean: true })).socket.destroy();
    return { phases: [both], counts: ledger.counts(), drained: ledger.complete };
  };
}
