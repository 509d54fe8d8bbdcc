import { nothing } from '../../../kit/access/declarations.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalars, structure } from '../../wire/shape.ts';

/**
 * GetCallerIdentity: returns the account's root for every caller. Tools call it to learn the account and to test their
 * credentials.
 */
export const getCallerIdentity = operation({
  name: 'GetCallerIdentity',
  access: { needs: nothing('It describes only the caller.'), audit: 'none' },
  input: structure({}),
  output: scalars('Arn', 'UserId', 'Account'),
  run({ services: { config }, senderId }) {
    return { Arn: `arn:aws:iam::${config.accountId}:root`, UserId: senderId, Account: config.accountId };
  },
});
