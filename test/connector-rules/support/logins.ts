import { SignJWT } from 'jose';
import type { Login, Variables } from '../drivers/driver.ts';
import { DRIVERS } from '../drivers/index.ts';

const KEY = 'a-secret-of-at-least-thirty-two-bytes';

export async function loginOf(user: string, key = KEY): Promise<Login> {
  const jwt = new SignJWT({ ClientID: user }).setProtectedHeader({ alg: 'HS256' });
  return { user, token: await jwt.sign(Buffer.from(key)) };
}

/** The settings that make every protocol require a login, and accept these. */
export function authentication(logins: readonly Login[]): Variables {
  return DRIVERS.reduce<Variables>((all, driver) => ({ ...all, ...driver.loginSettings?.(logins) }), {
    AUTHENTICATION_ENABLE: 'true',
    AUTHENTICATION_JWT_CONFIG_KEY: KEY,
  });
}
