import { nameInToken, type Identity } from '../../connectors/kit/access/identity.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Directory } from './users/directory.ts';

type Tokens = Pick<Identity, 'known' | 'verify' | 'watch'>;

/** Checks users' tokens against the directory, and leaves the others to the verifier of JSON Web Tokens, if there is one. */
export function joinTokens(users: Directory | undefined, webTokens: Tokens | undefined): Tokens {
  return {
    known(token) {
      const name = nameInToken(token);
      if (name === '') return webTokens?.known(token);
      // A node that is behind might not know of a removal. `verify` waits for it, and reports the failure.
      const behind = users?.current(name)?.catch(() => undefined);
      return behind === undefined && users?.secretOfToken(token) !== undefined ? name : undefined;
    },
    async verify(token) {
      const name = nameInToken(token);
      if (name === '' && webTokens !== undefined) return webTokens.verify(token);
      await users?.current(name);
      if (users?.secretOfToken(token) === undefined)
        throw new BrokerError('unauthenticated', 'the token is not valid');
      return name;
    },
    watch(token, over) {
      if (nameInToken(token) === '' && webTokens !== undefined) return webTokens.watch(token, over);
      const secret = users?.secretOfToken(token);
      if (secret !== undefined) return secret.watch(over);
      let isWatched = true;
      queueMicrotask(() => isWatched && over());
      return () => void (isWatched = false);
    },
  };
}
