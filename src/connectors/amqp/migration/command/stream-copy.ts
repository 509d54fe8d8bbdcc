import type { Message } from 'amqplib';
import { SHOVEL_LIMITS } from '../../shovels/limits.ts';
import { messageOf } from '../../shovels/raw-properties.ts';
import { takeHeader } from '../broker-headers.ts';
import { consumeBatch, encodeMessage, inRequests, nextBatchSize } from './batches.ts';
import { Move } from './move.ts';

const SILENT = 'RabbitMQ counts messages in the stream, but has delivered none';

/** Copies a stream from the offset that Polymq names. */
export class StreamCopy extends Move {
  /** How many messages RabbitMQ's stream had at the last look. */
  length = 0;
  /** Its consumers there. */
  readers = 0;
  /** The offset after the last message that RabbitMQ is known to have. */
  #end = 0;

  protected async moveBatch(): Promise<string | undefined> {
    const { position, refusal } = await this.endpoints.call('room', this.target);
    if (position >= this.#end) this.#end = (await this.#findEnd()) ?? position;
    if (position > this.#end)
      throw new Error(
        'Polymq has later offsets than RabbitMQ, so the stream was created again. Delete it in Polymq',
      );
    this.ready = this.#end - position;
    this.backlog ||= this.ready;
    if (this.ready === 0) {
      this.rest();
      return undefined;
    }
    if (refusal !== undefined) return refusal;
    const most = Math.min(this.batchSize, this.ready);
    const taken = await this.#read({ '!': 'long', value: position }, most, most);
    this.batchSize = nextBatchSize(this.batchSize, taken);
    for (const messages of inRequests(taken.slice(0, most))) {
      const answer = await this.endpoints.call('store', {
        ...this.target,
        messages: messages.map(encodeMessage),
      });
      if (answer.refusal !== undefined) return answer.refusal;
      this.moved += answer.stored;
    }
    return undefined;
  }

  /** AMQP does not tell the last offset, but RabbitMQ delivers the last chunk as a whole. Undefined for an empty stream. */
  async #findEnd(): Promise<number | undefined> {
    const counts = await this.link.useIfFound((channel) => channel.checkQueue(this.target.name));
    this.length = counts?.messageCount ?? 0;
    this.readers = counts?.consumerCount ?? 0;
    if (this.length === 0) return undefined;
    const last = (await this.#read('last', SHOVEL_LIMITS.prefetch, 1)).at(-1);
    return last && (takeHeader(messageOf(last).properties, 'x-stream-offset').value ?? 0) + 1;
  }

  #read(offset: unknown, most: number, enough: number): Promise<Message[]> {
    return this.link.use(async (channel) => {
      const taken = await consumeBatch(channel, {
        queue: this.target.name,
        most,
        enough,
        arguments: { 'x-stream-offset': offset },
      });
      if (taken.length === 0) throw new Error(SILENT);
      channel.ackAll();
      return taken;
    });
  }
}
