import { create, fromBinary, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { streamingPull } from '../../../src/connectors/gcp/subscriber/operations/streaming-pull.ts';
import * as pubsub from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { HOT_CODECS } from '../../../src/connectors/gcp/wire/hot-codecs.ts';
import type { CallMetadata } from '../../../src/transport/grpc/handlers.ts';
import { subscriptionName, type World } from './fixture.ts';
import { quietTurns } from '../../support/harness/turns.ts';

type Fields = MessageInitShape<typeof pubsub.StreamingPullRequestSchema>;

/** The server's side of a stream, without a network. */
export class Stream {
  readonly #listeners = new Map<string, (message?: unknown) => void>();
  responses: pubsub.StreamingPullResponse[] = [];
  failure: unknown;
  /** The write callbacks that are pending because the client does not read. */
  readonly unread: (() => void)[] = [];

  constructor(world: World, subscription: string, more: Fields = {}, reads = true) {
    streamingPull(world.services, {
      metadata: { get: () => undefined } satisfies CallMetadata,
      on: (event: string, listener: (message?: unknown) => void) => this.#listeners.set(event, listener),
      write: (bytes: Uint8Array, accepted?: () => void) => {
        this.responses.push(fromBinary(pubsub.StreamingPullResponseSchema, bytes));
        if (reads) accepted?.();
        else if (accepted !== undefined) this.unread.push(accepted);
        return reads;
      },
      end: () => undefined,
      fail: (status: unknown) => (this.failure = status),
    } as never);
    this.send({ subscription: subscriptionName(subscription), streamAckDeadlineSeconds: 10, ...more });
  }

  send(fields: Fields): void {
    const request = create(pubsub.StreamingPullRequestSchema, fields);
    const codec = HOT_CODECS['google.pubsub.v1.StreamingPullRequest'];
    this.#listeners.get('data')?.(codec.decode(toBinary(pubsub.StreamingPullRequestSchema, request)));
  }

  close(): void {
    this.#listeners.get('close')?.();
  }

  get texts(): string[] {
    return this.responses.flatMap(({ receivedMessages }) =>
      receivedMessages.map(({ message }) => Buffer.from(message?.data ?? []).toString()),
    );
  }
}

/** Waits for the deliveries that the queue dispatches at the end of a tick. */
export const ticks = async (): Promise<void> => {
  await quietTurns(10);
};
