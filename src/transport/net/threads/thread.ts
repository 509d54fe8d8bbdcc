// The program of an I/O thread. It accepts, encrypts and moves bytes, and knows no protocol.

import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import tls from 'node:tls';
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import { SystemClock } from '../../../base/clock.js';
import { nextTurn } from '../../../base/turn.js';
import { TlsGate } from '../tls-gate.js';
import { BatchWriter, parseJson, readBatch } from './batches.js';
import { duplicateSockets, type SocketHandle } from './duplicate.js';
import {
  Command,
  failureOf,
  Report,
  THREAD_LIMITS,
  type Accepted,
  type Answer,
  type Call,
  type PortDescription,
  type ThreadData,
  type TlsSecrets,
} from './protocol.js';
import { ServedSocket } from './served-socket.js';

interface Port {
  readonly server: Server;
  readonly renew: (secrets: TlsSecrets) => void;
}

const { tlsDefaults, unreadBatches } = workerData as ThreadData;
Object.assign(tls, tlsDefaults);

const main = parentPort as MessagePort;
const reports = new BatchWriter({
  post(batch) {
    Atomics.add(unreadBatches, 0, 1);
    main.postMessage(batch, [batch]);
  },
  whenReady() {
    const unread = Atomics.load(unreadBatches, 0);
    if (unread < THREAD_LIMITS.unreadBatchesMax) return undefined;
    return Promise.resolve(Atomics.waitAsync(unreadBatches, 0, unread).value);
  },
});
const ports = new Map<number, Port>();
const sockets = new Map<number, ServedSocket>();
const bursts = { bytes: 0 };
let lastSocketId = 0;

main.on('message', (batch: ArrayBuffer) => readBatch(batch, obey));

function obey(command: number, subject: number, content: Buffer): void {
  if (command === Command.call) {
    void answer(parseJson(content) as Call)
      .then(
        (descriptors): Answer => ({ descriptors }),
        (error: unknown): Answer => ({ failure: failureOf(error) }),
      )
      .then((result) => reports.addJson(Report.answer, subject, result));
    return;
  }
  // The socket may have closed while the command was on its way.
  const socket = sockets.get(subject);
  if (command === Command.write) socket?.write(content);
  else if (command === Command.credit) socket?.addCredit();
  else if (command === Command.start) socket?.start();
  else if (command === Command.end) socket?.end();
  else if (command === Command.destroy) socket?.destroy();
  else if (command === Command.reset) socket?.reset();
  else socket?.setTimeout(parseJson(content) as number);
}

async function answer(call: Call): Promise<readonly number[]> {
  switch (call.kind) {
    case 'listen':
      return listenOnAll(call.ports);
    case 'unlisten':
      ports.get(call.portId)?.server.close();
      ports.delete(call.portId);
      return [];
    case 'renew':
      ports.get(call.portId)?.renew(call.secrets);
      return [];
    case 'poll':
      // The first turn ends the poll that delivered this call.
      await nextTurn();
      await nextTurn();
      return [];
  }
}

/** Takes all of the ports or none. */
async function listenOnAll(descriptions: readonly PortDescription[]): Promise<readonly number[]> {
  const handles = await duplicateSockets(descriptions.map(({ fd }) => fd));
  try {
    await Promise.all(descriptions.map((description, i) => listen(description, handles[i] as SocketHandle)));
    return handles.map(({ fd }) => fd);
  } catch (error) {
    for (const handle of handles) handle.close();
    for (const { id } of descriptions) ports.delete(id);
    throw error;
  }
}

async function listen(description: PortDescription, handle: SocketHandle): Promise<void> {
  const { id, number, keepAlive } = description;
  const { gate, renew } = openGate(description);
  const server = createServer({ noDelay: true, keepAlive, pauseOnConnect: true }, (socket) =>
    accept(id, gate, socket),
  );
  await once(server.listen(handle), 'listening');
  // The descriptor's number is used for something else if the thread that owned it has just died.
  if ((server.address() as AddressInfo).port !== number) throw new Error(`Port ${number} has been closed`);
  server.on('error', (error) => reports.addJson(Report.acceptFailed, id, failureOf(error)));
  ports.set(id, { server, renew });
}

function openGate({ id, tls: settings }: PortDescription): Pick<Port, 'renew'> & { gate?: TlsGate } {
  if (settings === undefined) return { renew: () => undefined };
  let changed = (): void => undefined;
  const source = {
    ...settings,
    onChange(listener: () => void): () => void {
      changed = listener;
      return () => undefined;
    },
  };
  const gate = new TlsGate({
    source,
    protocols: settings.protocols,
    clock: new SystemClock(),
    failed: (error) => reports.addJson(Report.handshakeFailed, id, failureOf(error)),
  });
  gate.ticketKeys = settings.ticketKeys;
  return {
    gate,
    renew({ credentials, ticketKeys }) {
      if (ticketKeys === gate.ticketKeys) return;
      source.credentials = credentials;
      changed();
      gate.ticketKeys = ticketKeys;
    },
  };
}

function accept(portId: number, gate: TlsGate | undefined, socket: Socket): void {
  do lastSocketId = (lastSocketId + 1) >>> 0;
  while (sockets.has(lastSocketId));
  const id = lastSocketId;
  sockets.set(id, new ServedSocket(id, socket, { gate, reports, bursts }, () => sockets.delete(id)));
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  const accepted: Accepted = { portId, remoteAddress, remotePort, localAddress, localPort };
  reports.addJson(Report.accepted, id, accepted);
}
