// The program of an I/O thread. It encrypts and moves bytes, and knows no protocol.
import { Socket } from 'node:net';
import { setDefaultHighWaterMark } from 'node:stream';
import tls from 'node:tls';
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import { SystemClock } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import { TlsGate, type GateSettings } from '../tls-gate.ts';
import { BatchWriter, parseJson, readBatch } from './batches.ts';
import { Command, failureOf, Report, THREAD_LIMITS, type ThreadData } from './protocol.ts';
import { ServedSocket } from './served-socket.ts';

/** Precedes each socket in a message of its own, so that the thread can name the connection if the socket fails to arrive. */
export interface Opening {
  readonly id: number;
  /** Undefined on a port without TLS. */
  readonly tlsPort: number | undefined;
  /** Only if the thread does not have the port's current settings. */
  readonly settings: GateSettings | undefined;
}

const { tlsDefaults, openBatches, burstsBytesMax } = workerData as ThreadData;
Object.assign(tls, tlsDefaults);
// A paused socket then keeps at most one read, besides its window on the main thread.
setDefaultHighWaterMark(false, 1);

const main = parentPort as MessagePort;
const reports = new BatchWriter({
  post(batch) {
    Atomics.add(openBatches, 0, 1);
    main.postMessage(batch, [batch]);
  },
  whenReady() {
    const count = Atomics.load(openBatches, 0);
    if (count < THREAD_LIMITS.openBatchesMax) return undefined;
    return Promise.resolve(Atomics.waitAsync(openBatches, 0, count).value);
  },
});
const gates = new Map<number, TlsGate>();
const sockets = new Map<number, ServedSocket>();
const thread = { reports, sockets, bursts: { bytes: 0, bytesMax: burstsBytesMax } };
let next: { readonly id: number; readonly gate: TlsGate | undefined } = { id: 0, gate: undefined };

main.on('message', (message: ArrayBuffer | Opening | Socket) => {
  if (message instanceof ArrayBuffer) readBatch(message, obey);
  else if (message instanceof Socket) sockets.set(next.id, new ServedSocket(thread, next, message));
  else next = { id: message.id, gate: gateFor(message) };
});
main.on('messageerror', (error) => reports.addJson(Report.closed, next.id, failureOf(error)));

function obey(command: number, subject: number, content: Buffer): void {
  // The socket may have closed while the command was on its way.
  const socket = sockets.get(subject);
  if (command === Command.write) socket?.write(content);
  else if (command === Command.credit) socket?.addCredit();
  else if (command === Command.end) socket?.end();
  else if (command === Command.destroy) socket?.destroy();
  else if (command === Command.setTimeout) socket?.setTimeout(parseJson(content) as number);
  else if (command === Command.poll) void poll();
  else stop();
}

async function poll(): Promise<void> {
  // The first turn ends the poll that delivered the command.
  await nextTurn();
  await nextTurn();
  reports.add(Report.polled, 0);
}

function stop(): void {
  for (const socket of sockets.values()) socket.destroy();
  main.close();
}

/** A gate that new settings replace still finishes its handshakes. */
function gateFor({ tlsPort, settings }: Opening): TlsGate | undefined {
  if (tlsPort === undefined) return undefined;
  if (settings !== undefined) {
    const gate = new TlsGate({
      source: { ...settings, onChange: () => () => undefined },
      protocols: settings.protocols,
      ticketKeys: settings.ticketKeys,
      clock: new SystemClock(),
      failed: (failure) => reports.addJson(Report.handshakeFailed, tlsPort, failureOf(failure)),
    });
    gates.set(tlsPort, gate);
  }
  const gate = gates.get(tlsPort);
  if (gate === undefined) throw new Error(`The I/O thread has no TLS settings for port ${tlsPort}`);
  return gate;
}
