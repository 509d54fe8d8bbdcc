import { loginFailed, wrongCredentials, type Checks, type Exchange } from './mechanism.js';

/** RFC 4616. The password is that of a configured user, or a token, with which the user name does not count. */
export function plain({ users, verifiesTokens }: Checks): Exchange {
  return (message) => {
    const [actsAs, name = '', password, ...more] = message.split('\0');
    if (password === undefined || more.length > 0)
      throw loginFailed('the PLAIN message does not have three parts');
    if (actsAs !== '' && actsAs !== name)
      throw loginFailed('the authorization id differs from the user name');
    if (users.hasPassword(name, password)) return { reply: '', credentials: { verifiedUser: name } };
    if (verifiesTokens && password.trim() !== '') return { reply: '', credentials: { token: password } };
    if (verifiesTokens || !users.isEmpty) throw wrongCredentials();
    return { reply: '', credentials: { claimedId: name } };
  };
}
