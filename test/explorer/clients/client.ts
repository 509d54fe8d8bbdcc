import type { Received } from '../compare.ts';
import type { Message, Outcome, Resource, Send } from '../script.ts';
import type { World } from '../world/world.ts';

/** True for a confirmed message, and otherwise the reason. */
export type Answer = true | string;

export interface Sending extends Send {
  /** The client may send all messages in one request. */
  readonly isBatch?: boolean;
}

export interface Receiving {
  readonly from: Resource;
  readonly outcomes: readonly Outcome[];
  /** The number of messages to wait for. */
  readonly count: number;
  /** The client must not ask for more. */
  readonly isPartial: boolean;
  /** The client adds each message as it arrives. */
  readonly received: Received[];
}

/** How the steps of a script use one client. */
export interface Client {
  send?(world: World, send: Sending): Promise<Answer[]>;
  /** Takes all ready messages before it returns any of them to the queue, so that each is delivered once. */
  receive?(world: World, receiving: Receiving): Promise<void>;
  /** All that a log holds now. */
  read?(world: World, log: Resource): Promise<Received[]>;
  /** What a receiver with a selector that matches nothing gets. That is nothing too if the selector is refused. */
  select?(world: World, from: Resource): Promise<Received[]>;
}

export function answer(call: Promise<unknown>): Promise<Answer> {
  return call.then(() => true, String);
}

export async function oneByOne(
  messages: readonly Message[],
  send: (message: Message) => Promise<unknown>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const message of messages) answers.push(await answer(send(message)));
  return answers;
}

/** `run` ends the transaction as the step says, and rejects if that fails. */
export async function together({ messages, ending }: Send, run: () => Promise<unknown>): Promise<Answer[]> {
  const result = await answer(run());
  return messages.map(() => (ending === 'commit' ? result : 'not committed'));
}
