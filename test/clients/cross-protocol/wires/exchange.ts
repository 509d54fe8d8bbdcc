import { expectedAttribute, expectedMetadata } from './expected.ts';
import type { Consumer, Message, Producer, Received } from './wire.ts';

/**
 * Passes one message from a producer to a consumer, which receives it, requeues it, receives it again and accepts it. Returns the
 * problems found. Rejects if a step does not happen at all.
 */
export async function exchange(
  producer: Producer,
  consumer: Consumer,
  message: Message,
  timeoutMs: number,
): Promise<readonly string[]> {
  await within(timeoutMs, `${producer.name} did not confirm the send`, producer.send(message));
  const first = await within(timeoutMs, `nothing arrived at ${consumer.name}`, consumer.receive());
  const problems = [...problemsOf(first, producer, consumer, message)];
  if ((first.receiveCount ?? 1) !== 1 || first.isRedelivered === true)
    problems.push('the first delivery was not the first');
  await first.requeue();
  const second = await within(timeoutMs, 'the requeued message was not redelivered', consumer.receive());
  problems.push(...problemsOf(second, producer, consumer, message).map((problem) => `again: ${problem}`));
  if (second.id !== first.id) problems.push('another message arrived instead of the requeued one');
  if ((second.receiveCount ?? 2) !== 2 || second.isRedelivered === false)
    problems.push('the second delivery was not marked');
  await second.accept();
  return problems;
}

function problemsOf(received: Received, producer: Producer, consumer: Consumer, sent: Message): string[] {
  const problems: string[] = [];
  if (!received.body.equals(sent.body)) problems.push('the body changed on the way');
  const { name, value } = expectedAttribute(producer.name, consumer.name, sent);
  const found = received.attributes.get(name);
  if (found !== value) problems.push(`attribute ${name} is ${found ?? 'missing'}, not ${value}`);
  const metadata = expectedMetadata(producer.name, consumer.name, sent);
  if (received.metadata !== metadata) {
    problems.push(`the metadata is ${received.metadata ?? 'missing'}, not ${metadata ?? 'absent'}`);
  }
  return problems;
}

async function within<T>(timeoutMs: number, problem: string, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`${problem} within ${timeoutMs / 1000} s`)), timeoutMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
