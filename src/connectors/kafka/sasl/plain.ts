import { loginFailed, type Checks, type Exchange } from './mechanism.ts';

/** RFC 4616. The password is that of a user, or a token, with which the user name does not count. */
export function plain({ users }: Checks): Exchange {
  return (message) => {
    const [actsAs, name = '', password, ...more] = message.split('\0');
    if (password === undefined || more.length > 0)
      throw loginFailed('the PLAIN message does not have three parts');
    if (actsAs !== '' && actsAs !== name)
      throw loginFailed('the authorization id differs from the user name');
    return { reply: '', credentials: users.withPassword(name, password) };
  };
}
