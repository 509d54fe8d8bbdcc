import { BODY_BYTES, bodyText, readSequence, writeSequence } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { Inbox, openSocket, TurnWriter } from '../client/socket.ts';
import { expect, phase, waitUntil, type Load } from './job.ts';

/** The windows of the AMQP 0-9-1 load. */
const UNCONFIRMED_MAX = 1000;
const PREFETCH = 500;
const RECEIPT_DIGITS = 12;
const ANSWER_SECONDS_MAX = 30;

/** A minimal client. It relies on bodies without NUL and without empty lines. */
async function connect(port: number, onFrame: (head: string, bytes: Buffer, bodyAt: number) => void) {
  const socket = await openSocket(port);
  const [inbox, writer] = [new Inbox(), new TurnWriter(socket)];
  const state = { answers: 0, failure: '' };
  socket.on('error', (error) => (state.failure ||= error.message));
  socket.on('data', (chunk: Buffer) => {
    inbox.add(chunk);
    const { bytes } = inbox;
    for (let end = bytes.indexOf(0); end >= 0; end = bytes.indexOf(0, inbox.at)) {
      const start = bytes[inbox.at] === 0x0a ? inbox.at + 1 : inbox.at;
      const bodyAt = bytes.indexOf('\n\n', start) + 2;
      const head = bytes.toString('latin1', start, bodyAt);
      inbox.at = end + 1;
      if (head.startsWith('ERROR')) state.failure ||= bytes.toString('latin1', bodyAt, end);
      else if (head.startsWith('CONNECTED') || head.includes('receipt-id:call')) state.answers++;
      else onFrame(head, bytes, bodyAt);
    }
  });
  const call = async (head: string): Promise<void> => {
    const before = state.answers;
    writer.write(Buffer.from(`${head}\nreceipt:call\n\n\0`));
    await waitUntil(() => state.answers > before || state.failure !== '', ANSWER_SECONDS_MAX);
    expect(state.answers > before, `${head}: ${state.failure || 'no answer'}`);
  };
  await call('CONNECT\naccept-version:1.2\nlogin:guest\npasscode:guest');
  return { writer, state, call, close: () => socket.destroy() };
}

function headerIn(head: string, name: string): string {
  const at = head.indexOf(`\n${name}:`) + name.length + 2;
  return head.slice(at, head.indexOf('\n', at));
}

/** Persistent sends with a receipt for each, while another connection receives and acknowledges each. */
export const stompBoth: Load = async ({ job, label }) => {
  const ledger = new Ledger();
  const queue = `bench-${label}`;
  const head = `SEND\ndestination:/amq/queue/${queue}\npersistent:true\ncontent-length:${BODY_BYTES}\nreceipt:`;
  const template = Buffer.from(`${head}${'0'.repeat(RECEIPT_DIGITS)}\n\n${bodyText()}\0`);
  let sendsUntil = 0;
  const send = (): void => {
    while (ledger.sent < ledger.confirmed + UNCONFIRMED_MAX && performance.now() < sendsUntil) {
      const [frame, sequence] = [Buffer.from(template), ledger.send()];
      writeSequence(frame, head.length, sequence);
      writeSequence(frame, frame.length - 1 - BODY_BYTES, sequence);
      sender.writer.write(frame);
    }
  };
  const sender = await connect(job.port, (receipt) => {
    ledger.confirm(Number(headerIn(receipt, 'receipt-id')));
    send();
  });
  const receiver = await connect(job.port, (message, bytes, bodyAt) => {
    ledger.receive(readSequence(bytes, bodyAt));
    receiver.writer.write(Buffer.from(`ACK\nid:${headerIn(message, 'ack')}\n\n\0`, 'latin1'));
  });
  // STOMP can delete a durable queue only if it belongs to a durable subscription.
  const durable = `id:s\ndurable:true\nauto-delete:false\nx-queue-name:${queue}`;
  await receiver.call(
    `SUBSCRIBE\ndestination:/topic/${queue}\n${durable}\nack:client-individual\nprefetch-count:${PREFETCH}`,
  );
  const failure = (): string => sender.state.failure || receiver.state.failure;
  const isOver = (): boolean =>
    performance.now() > sendsUntil && ledger.complete && ledger.confirmed === ledger.sent;
  const both = await phase('send with receipt + receive and ack', job, async () => {
    sendsUntil = performance.now() + job.seconds * 1000;
    send();
    await waitUntil(() => failure() !== '' || isOver(), job.seconds + job.drainSecondsMax);
    return ledger.received;
  });
  expect(failure() === '', failure());
  await receiver.call(`UNSUBSCRIBE\n${durable}`);
  sender.close();
  receiver.close();
  return { phases: [both], counts: ledger.counts(), drained: ledger.complete };
};
