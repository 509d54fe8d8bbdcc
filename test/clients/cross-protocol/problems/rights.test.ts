import { expect, it } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { bodies, take, useScenes } from './scene.ts';

const rule = (ClientID: string, Channel: string, rights: object) => ({
  ClientID,
  Channel,
  Queues: true,
  ...rights,
});
const ALL = { EventsStore: true, Events: true, Commands: true, Queries: true, Read: true, Write: true };
const policy = [
  rule('admin|test.*', '.*', ALL),
  rule('reader', 'scene.*', { Read: true }),
  rule('sender', 'scene.*', { Write: true }),
];
const newScene = useScenes({ authorization: { enable: true, policyData: JSON.stringify(policy) } });

it('shows a problem only to who may read the queue, and its connection only to an administrator', async () => {
  const scene = newScene();
  const client = await scene.connect(native);
  await client.create(scene.name);
  await client.send(scene.name, bodies(2));
  await take(await client.consume(scene.name), 2);
  const [whole] = await scene.steps(4);
  const seenBy = async (user: string) =>
    (await new AdminApi(scene.server, user).call<Json<'ProblemList'>>('GET', 'problems')).problems;
  expect(whole!.message).toContain(whole!.connection!.address);
  const shown = await seenBy('reader');
  expect(shown).toMatchObject([{ code: 'consumer-stalled', consumer: whole!.consumer }]);
  expect(JSON.stringify(shown)).not.toMatch(/127\.0\.0\.1|native-grpc/);
  expect([await seenBy('sender'), await seenBy('stranger')]).toEqual([[], []]);
});

it('shows refused senders only to an administrator', async () => {
  const scene = newScene();
  const reader = new AdminApi(scene.server, 'reader');
  const seen = await scene.steps(4, () => expect(reader.send(scene.name)).rejects.toThrow(/^403/));
  expect(seen).toMatchObject([{ code: 'senders-refused', message: expect.stringContaining("'reader'") }]);
  expect(JSON.stringify([await reader.call('GET', 'problems'), await reader.topology()])).not.toContain(
    'refused',
  );
});
