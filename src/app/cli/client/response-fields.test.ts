import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { fieldsOf, responses } from './response-fields.ts';

describe('the fields that a command checks', () => {
  const status = v.object(fieldsOf(responses.Cluster, 'members'));
  const member = { id: 'a', host: 'h', role: 'owner', epoch: 1, lag: 0 };

  it('do not include the fields that it has not named, which an older broker may lack', () => {
    expect(v.is(responses.Cluster, { members: [member] })).toBe(false);
    expect(v.is(status, { members: [member] })).toBe(true);
  });

  it("keep a newer broker's choices and nested fields", () => {
    const newer = { members: [{ ...member, role: 'witness', zone: 'b' }] };
    expect(v.parse(status, newer)).toEqual(newer);
  });

  it('must be present and of the right type', () => {
    expect(v.is(status, {})).toBe(false);
    expect(v.is(status, { members: [{ ...member, epoch: '1' }] })).toBe(false);
  });
});
