import { on } from 'node:events';
import type { ProtocolClient } from '../../../src/connectors/kit/access/clients.ts';
import type { Session, SessionContext } from '../../../src/connectors/kit/hosting/protocol.ts';
import { tagsWithHeaders } from '../../../src/connectors/kit/portable/metadata-headers.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type { OutgoingMessage } from '../../../src/core/message.ts';
import { dropsConnection } from '../../../src/core/ports/faults.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { createScroll, deleteScroll, SCROLL_KIND, scrollChannel } from './scrolls.ts';
import { BOX_KIND, boxChannel, createBox, deleteBox, PREFIX } from './stored.ts';
import { keysOf } from '../../../src/connectors/kit/refusals/nearest-name.ts';
import { writeOutput } from '../../../src/transport/net/socket-memory.ts';
import { inputOf } from '../../../src/transport/net/connection-input.ts';

/*
 * Each line is a request, and gets one line as its answer: `OK` with the results, or `ERROR` with a kind and a text.
 *
 *   LOGIN client [token]     optional without authentication
 *   MAKE box, DROP box       create or delete a box
 *   PUT box word [colour]    OK id
 *   TAKE box                 OK word colour tags, or only OK if the box is empty. The tags are a URL's query
 *                            string. The word is on loan until DONE or BACK
 *   DONE, BACK               acknowledge or requeue the last word that was taken
 *
 *   ROLL scroll, BURN scroll     create or delete a scroll
 *   WRITE scroll word [colour]   OK id
 *   READ scroll position         OK word colour tags next-position, or only OK at the end. Positions start at 1
 */

/** Holds the longest token, and is small enough to read from a client that has not logged in. */
export const LINE_BYTES_MAX = 20 * 1024;
export const LOAN_MS = 30_000;

export type Counters = Record<'requests_total', number>;

export function openSession(context: SessionContext, counters: Counters): Session {
  const { socket } = context;
  const requests = new Requests(context);
  let answering: Promise<unknown> = Promise.resolve();
  const serve = async (): Promise<void> => {
    let rest = '';
    // The socket's own iterator would read on while the host has paused the connection.
    for await (const [chunk] of on(socket.setEncoding('latin1'), 'data', { close: ['close'] })) {
      inputOf(socket).waitFor('pending-requests');
      const lines = (rest + (chunk as string)).split('\n');
      const long = lines.find((line) => line.length > LINE_BYTES_MAX);
      if (long !== undefined) {
        socket.end(`${await requests.refuseLong(long)}\n`).destroySoon();
        return;
      }
      rest = lines.pop() ?? '';
      for (const line of lines) {
        counters.requests_total++;
        // Waiting for the write keeps a client that does not read from filling the broker's memory.
        await (answering = requests
          .answer(line)
          .then((text) => new Promise((sent) => writeOutput(socket, `${text}\n`, sent, 'latin1'))));
      }
      inputOf(socket).waitFor(undefined);
    }
  };
  serve().catch(() => socket.destroy());
  return {
    drain: () => void Promise.allSettled([answering]).then(() => socket.destroySoon()),
    destroy: () => void socket.destroy(),
    describe: () => ({ consumes: [] }),
  };
}

class Requests {
  readonly #logIn: SessionContext['logIn'];
  #client: ProtocolClient | undefined;
  #taken: Delivery | undefined;

  constructor({ logIn }: SessionContext) {
    this.#logIn = logIn;
  }

  /** Rejects if the connection must be dropped. */
  async answer(line: string): Promise<string> {
    try {
      return ['OK', ...(await this.#run(line.split(' ')))].join(' ');
    } catch (caught) {
      if (dropsConnection(caught)) throw caught;
      const { kind, message } = BrokerError.from(caught);
      return `ERROR ${kind} ${message}`;
    }
  }

  async refuseLong(line: string): Promise<string> {
    const error = new BrokerError('limit', `A line may have at most ${LINE_BYTES_MAX} bytes`);
    const client = this.#client ?? (await this.#logIn({}).catch(() => undefined));
    if (client !== undefined) reportRefused(client, line.split(' '), error);
    return `ERROR ${error.kind} ${error.message}`;
  }

  async #run([verb, name = '', word, colour = '']: readonly string[]): Promise<readonly string[]> {
    if (verb === 'LOGIN') {
      this.#client = await this.#logIn({ claimedId: name, token: word });
      return [];
    }
    const client = (this.#client ??= await this.#logIn({}));
    const { broker, clientId } = client;
    if (verb === 'PUT' || verb === 'WRITE')
      await client.quota?.pace({ messages: 1, bytes: word?.length ?? 0 });
    switch (verb) {
      case 'MAKE':
        await createBox(broker, name, '');
        return [];
      case 'DROP':
        box(client, 'write', name);
        await deleteBox(broker, name);
        return [];
      case 'PUT':
        return [await put(client, name, word ?? '', colour)];
      case 'TAKE': {
        const channel = box(client, 'read', name);
        const dispatchMode = { kind: 'lease', leaseMs: LOAN_MS } as const;
        [this.#taken] = await broker.receive({
          channel,
          consumer: clientId,
          max: 1,
          waitMs: 0,
          dispatchMode,
        });
        const message = this.#taken?.message;
        return message ? wordsOf(message) : [];
      }
      case 'DONE':
      case 'BACK': {
        const tokens = this.#taken === undefined ? [] : [this.#taken];
        const settlement =
          verb === 'DONE'
            ? ({ kind: 'ack' } as const)
            : ({ kind: 'nack', cause: 'failed', to: 'origin' } as const);
        const { refused } = await broker.settle({ tokens, settlement, durable: true });
        if (refused.length === tokens.length) throw new BrokerError('precondition', 'No word is on loan');
        return [];
      }
      default:
        return scrollRequest(client, [verb, name, word, colour]);
    }
  }
}

async function put(client: ProtocolClient, name: string, word: string, colour: string): Promise<string> {
  const { broker, clientId } = client;
  try {
    const [outcome] = await broker.send([messageOf(box(client, 'write', name), clientId, [word, colour])], {
      form: 'send',
    });
    if (outcome?.ok !== true) throw outcome?.error ?? new Error('The send had no outcome');
    return outcome.id;
  } catch (caught) {
    reportRefused(client, ['PUT', name, word, colour], caught);
    throw caught;
  }
}

/** The one call that puts a refused send into the trace. The kit limits the events and finds the box that was meant. */
function reportRefused(
  client: ProtocolClient,
  [verb, name = '', word = '', colour = '']: readonly string[],
  error: unknown,
): void {
  if (verb !== 'PUT') return;
  client.reportRefused(error, () => ({
    resource: PREFIX + name,
    messages: [() => ({ body: Buffer.from(word, 'latin1'), attributes: new Map([['colour', colour]]) })],
    known: () => ({
      typed: name,
      keys: keysOf(client.broker.registry.scan(BOX_KIND, ''), ({ key }) => key),
      channelOf: boxChannel,
    }),
  }));
}

type Words = readonly (string | undefined)[];

async function scrollRequest(
  client: ProtocolClient,
  [verb, name = '', ...rest]: Words,
): Promise<readonly string[]> {
  const { broker, clientId } = client;
  switch (verb) {
    case 'ROLL':
      await createScroll(broker, name);
      return [];
    case 'BURN':
      scroll(client, 'write', name);
      await deleteScroll(broker, name);
      return [];
    case 'WRITE': {
      const results = await broker.append([messageOf(scroll(client, 'write', name), clientId, rest)]);
      return results.map(({ id }) => id);
    }
    case 'READ': {
      const [channel, fromSequence] = [scroll(client, 'read', name), Number(rest[0])];
      if (!Number.isSafeInteger(fromSequence) || fromSequence < 1)
        throw new BrokerError('invalid-argument', 'A position is a whole number from 1');
      const [event] = await broker.readLog({ channel, fromSequence, max: 1, consumer: clientId });
      return event === undefined ? [] : [...wordsOf(event.message), String(event.sequence + 1)];
    }
    default:
      throw new BrokerError('invalid-argument', 'Unknown request');
  }
}

function messageOf(channel: ChannelName, clientId: string, [word = '', colour = '']: Words): OutgoingMessage {
  const origin = { protocol: 'lines', bytes: Buffer.from(colour, 'latin1') };
  return { channel, clientId, body: Buffer.from(word, 'latin1'), origin };
}

/** Other protocols may send any bytes, so those that would end a word or a line are percent-encoded. */
function wordsOf(message: Delivery['message']): readonly string[] {
  const { body } = message;
  const tags = tagsWithHeaders(message);
  const word = (bytes: Buffer): string => bytes.toString('latin1').replace(/[ \r\n]/g, encodeURIComponent);
  const query = new URLSearchParams([...tags]).toString();
  return [word(Buffer.from(body)), word(Buffer.from(tags.get('colour') ?? '')), query];
}

/** The right is checked first, so that a client without it cannot find out which boxes exist. */
function box(client: ProtocolClient, access: 'read' | 'write', name: string): ChannelName {
  const channel = boxChannel(name);
  client.require('queue', access, channel);
  if (client.broker.registry.get(BOX_KIND, name) !== undefined) return channel;
  throw new BrokerError('not-found', `There is no box '${name}'`);
}

function scroll(client: ProtocolClient, access: 'read' | 'write', name: string): ChannelName {
  const channel = scrollChannel(name);
  client.require('log', access, channel);
  if (client.broker.registry.get(SCROLL_KIND, name) !== undefined) return channel;
  throw new BrokerError('not-found', `There is no scroll '${name}'`);
}
