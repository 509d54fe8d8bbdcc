import { expect } from 'vitest';
import { useSite } from './rig.ts';

export type Site = ReturnType<typeof useSite>;

export async function startSite(variables: Record<string, string> = {}): Promise<Site> {
  const site = useSite();
  await site.start([], variables);
  return site;
}

/** Applies the file, and checks that nothing is left to do. */
export async function settle(site: Site, content: object, ...flags: readonly string[]): Promise<string> {
  const applied = await site.apply('shop.yaml', content, ...flags);
  expect(applied).toMatchObject({ code: 0 });
  expect(await site.plan('shop.yaml', content, ...flags)).toMatchObject({ code: 0 });
  return applied.out;
}

export const ROOT = ['--token', 'root~the-password'] as const;
export const TEAM = ['--token', 'team~the-password'] as const;

/** The user `team` has every right to these channels, and to no other. */
export function withTeam(...channels: readonly string[]): Record<string, string> {
  const users = [
    { name: 'root', password: 'the-password', admin: true },
    { name: 'team', password: 'the-password', read: channels, write: channels, manage: channels },
  ];
  return { AUTHENTICATION_ENABLE: 'true', AUTHENTICATION_USERS: JSON.stringify(users) };
}
