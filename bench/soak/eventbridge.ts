import { Aws, BATCH } from './aws-client.js';
import type { Load } from './load.js';

/** A rule with a queue as its target, and temporary rules. */
export async function addEventBridge(load: Load, port: number): Promise<void> {
  const aws = new Aws(port);
  const flow = load.flow('eventbridge');
  const url = await aws.createQueue('soak-events');
  const Targets = [{ Id: 'queue', Arn: await aws.arnOf(url) }];
  const addRule = async (Name: string): Promise<void> => {
    await aws.events('PutRule', { Name, EventPattern: JSON.stringify({ source: [Name] }) });
    await aws.events('PutTargets', { Rule: Name, Targets });
  };
  await addRule('soak');
  load.every('eventbridge', 10, () =>
    flow.send(BATCH, async (bodies) => {
      const Entries = bodies.map((text) => ({
        Source: 'soak',
        DetailType: 'soak',
        Detail: JSON.stringify({ text }),
      }));
      const answer = await aws.events<{ FailedEntryCount: number }>('PutEvents', { Entries });
      if (answer.FailedEntryCount > 0) throw new Error(`PutEvents failed: ${JSON.stringify(answer)}`);
    }),
  );
  load.consume('eventbridge', () =>
    aws.poll(url, (body) => flow.process((JSON.parse(body) as { detail: { text: string } }).detail.text)),
  );

  load.every('temporary EventBridge rule', 0.5, async (turn) => {
    const Name = `soak-${turn}`;
    await addRule(Name);
    await aws.events('RemoveTargets', { Rule: Name, Ids: ['queue'] });
    await aws.events('DeleteRule', { Name });
  });
}
