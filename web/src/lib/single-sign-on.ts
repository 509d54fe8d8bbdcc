import { api } from '../api/client.ts';
import type { SignInStart, SignInToken } from '../api/gen/responses.ts';

const PENDING_KEY = 'polymq-sign-in';

/** Leaves for the identity provider's page. */
export async function startSignOn(): Promise<void> {
  const { url, state, verifier } = await api<SignInStart>('sign-in/start', {
    body: { redirectUri: `${location.origin}/` },
  });
  sessionStorage.setItem(PENDING_KEY, JSON.stringify({ state, verifier, hash: location.hash }));
  location.assign(url);
}

export function isBackFromProvider(): boolean {
  return new URLSearchParams(location.search).has('state');
}

/** Returns the token, and restores the address at which the sign-in began. */
export async function finishSignOn(): Promise<string> {
  const answer = new URLSearchParams(location.search);
  const {
    state,
    verifier,
    hash = '',
  } = JSON.parse(sessionStorage.getItem(PENDING_KEY) ?? '{}') as Record<string, string | undefined>;
  sessionStorage.removeItem(PENDING_KEY);
  history.replaceState(null, '', `/${hash}`);
  if (answer.get('state') !== state) throw new Error('This sign-in was not started in this tab. Try again.');
  const code = answer.get('code');
  if (code === null)
    throw new Error(`The identity provider refused the sign-in: ${answer.get('error') ?? 'no reason'}`);
  return (
    await api<SignInToken>('sign-in/finish', { body: { code, verifier, redirectUri: `${location.origin}/` } })
  ).token;
}
