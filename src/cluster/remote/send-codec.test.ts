import { expect, it } from 'vitest';
import { callLeader, THIS_BUILD } from '../../../test/support/cluster/crossing/link.ts';
import { SEND_FORMS } from '../../../test/support/cluster/crossing/send-forms.ts';
import { MESSAGE } from '../../../test/support/cluster/crossing/values.ts';

async function cross(options: object): Promise<unknown> {
  const crossing = { caller: THIS_BUILD, leader: THIS_BUILD, bytes: [] };
  const { args } = await callLeader(crossing, 'send', (p) => p.send([MESSAGE], options as never), []);
  return args[1];
}

it.each(Object.entries(SEND_FORMS))('the form %s reaches the leader', async (form, { options }) => {
  expect(await cross({ form, ...options, append: undefined })).toMatchObject({
    form,
    ...options,
    append: undefined,
  });
});

it('a send without a call number is not dispatched early', async () => {
  expect(await cross({ form: 'send', early: true })).toMatchObject({ early: false });
});

it.each(['shared-send', 'shared-move'])('a %s is refused', async (form) => {
  await expect(cross({ form, acks: [] })).rejects.toMatchObject({ kind: 'unavailable' });
});
