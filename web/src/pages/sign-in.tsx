import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { token } from '../api/client.ts';
import type { SignInMethods } from '../api/gen/responses.ts';
import logo from '../icon.svg';
import { finishSignOn, isBackFromProvider, startSignOn } from '../lib/single-sign-on.ts';
import { useApi } from '../lib/use-api.ts';
import { useTask } from '../lib/use-task.ts';
import { Labelled } from '../ui/inputs.tsx';
import { Alert, Failure } from '../ui/states.tsx';

const METHODS_MS = 60_000;

function signInWith(value: string): void {
  token.set(value);
  location.reload();
}

const BRAND = (
  <h1 class="brand">
    <img src={logo} alt="" /> Polymq
  </h1>
);

function Refusal({ of }: { readonly of: 'login' | 'token' }) {
  return <Alert tone="error">This {of} is invalid or has expired.</Alert>;
}

export function SignIn() {
  const methods = useApi<SignInMethods>('sign-in', METHODS_MS);
  const { password = false, singleSignOn = false } = methods.data ?? {};
  const task = useTask();
  const [wasRefused] = useState(token.get() !== '');
  const [name, setName] = useState('');
  const [value, setValue] = useState('');
  useEffect(() => {
    token.set('');
    if (isBackFromProvider()) task.run(async () => signInWith(await finishSignOn()));
  }, []);
  const nameInput = useRef<HTMLInputElement>(null);
  const secretInput = useRef<HTMLInputElement>(null);
  const isKnown = (methods.data ?? methods.error) !== undefined;
  useLayoutEffect(() => {
    if (value === '') (nameInput.current ?? secretInput.current)?.focus();
  }, [isKnown, password]);
  const submit = (event: Event): void => {
    event.preventDefault();
    signInWith(name.trim() === '' || value.includes('~') ? value.trim() : `${name.trim()}~${value.trim()}`);
  };
  if (!isKnown) return null;
  return (
    <main class="sign-in">
      <form class="card" onSubmit={submit}>
        {BRAND}
        {singleSignOn && (
          <button type="button" aria-disabled={task.isBusy} onClick={() => task.run(startSignOn)}>
            Continue with single sign-on
          </button>
        )}
        {password && (
          <Labelled label="User">
            {(control) => (
              <input
                {...control}
                ref={nameInput}
                autocomplete="username"
                pattern="\s*[!-~]*\s*"
                value={name}
                onInput={(event) => setName(event.currentTarget.value)}
              />
            )}
          </Labelled>
        )}
        <Labelled
          label={password ? 'Password' : 'Token'}
          help={`${password ? 'Or a token, without a user.' : 'This broker requires a token (JWT).'} It is kept until you close this tab.`}
        >
          {(control) => (
            <input
              {...control}
              type="password"
              autocomplete={password ? 'current-password' : 'off'}
              ref={secretInput}
              required
              pattern="\s*[!-~]+\s*"
              value={value}
              onInput={(event) => setValue(event.currentTarget.value)}
            />
          )}
        </Labelled>
        {wasRefused && <Refusal of={password ? 'login' : 'token'} />}
        <Failure error={task.error} />
        <button class="primary">Sign in</button>
      </form>
    </main>
  );
}
