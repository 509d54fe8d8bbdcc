import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ListSubscriptionsCommand, PublishCommand, SNSClient } from '@aws-sdk/client-sns';
import { afterEach, expect, it } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { confirm, Hook } from '../../clients/aws/sns-rig.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).toReversed()) await end();
});

/** A broker on a persistent store, whose configuration file declares a topic with a subscribed URL. */
async function start(folder: string, url: string): Promise<RunningBroker> {
  const file = join(folder, 'polymq.yaml');
  const attributes = '{ RawMessageDelivery: true }';
  writeFileSync(
    file,
    `connectors:\n  aws:\n    topics:\n      - { name: news, subscriptions: [{ url: '${url}', attributes: ${attributes} }] }\n`,
  );
  const { config } = await readConfig({ flags: new Map(), files: [file], environment: {}, all: false });
  const { topics } = config.connectors.aws;
  return startServer({
    connectors: ['aws'],
    folder: join(folder, 'store'),
    config: { connectors: { aws: { topics } } },
  });
}

it('a URL that the configuration file subscribes is asked to confirm once, and gets what is published after each start', async () => {
  const folder = temporaryFolder();
  ends.push(() => folder.remove());
  const hook = await Hook.start();
  ends.push(() => hook.stop());
  for (const nth of [1, 2]) {
    const server = await start(folder.path, `${hook.url}/in`);
    const stop = () => server.stop();
    ends.push(stop);
    const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
    const sns = new SNSClient({ endpoint: urlOf(server, 'aws'), region: 'r', credentials });
    if (nth === 1) await confirm(hook);
    const { Subscriptions } = await sns.send(new ListSubscriptionsCommand({}));
    expect(Subscriptions).toMatchObject([{ Protocol: 'http', Endpoint: `${hook.url}/in` }]);
    const TopicArn = 'arn:aws:sns:kubemq:000000000000:news';
    await sns.send(new PublishCommand({ TopicArn, Message: `news ${nth}` }));
    // The confirmation was the first post, and the only one of its kind.
    const { path, body } = await hook.post(nth + 1);
    expect([path, body]).toEqual(['/in', `news ${nth}`]);
    sns.destroy();
    await stop();
    ends.splice(ends.indexOf(stop), 1);
  }
});
