import { expect } from 'vitest';
import type { Release } from './release.ts';

/** Expects the upgrade to set the claims to `size`. If their storage class forbids that, as kind's does, it must fail and say why. */
export async function expectGrowth(
  release: Release,
  claims: readonly string[],
  size: string,
  values: object,
) {
  const { namespace } = release;
  const specOf = async (claim: string) => (await namespace.get(`persistentvolumeclaim/${claim}`)).spec;
  const { allowVolumeExpansion } = await namespace.get(
    `storageclass/${(await specOf(claims[0]!)).storageClassName}`,
  );
  if (allowVolumeExpansion !== true) {
    await expect(release.change(values)).rejects.toThrow('grow-volumes');
    const output = await namespace.kubectl(['logs', `job/${release.name}-grow-volumes`]);
    expect(output).toContain(`Cannot grow the claim ${claims[0]}`);
    return;
  }
  await release.change(values);
  for (const claim of claims) expect((await specOf(claim)).resources.requests.storage).toBe(size);
  expect(await namespace.kubectl(['get', 'roles,rolebindings', '--output=name'])).toBe('');
}
