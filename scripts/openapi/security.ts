import { auditQuery, signInFinish, signInStart } from '../../src/ops/api/security/security.ts';
import { newUser, rightsChange, rotation } from '../../src/ops/api/security/users.ts';
import { fromShape, query, type Topic } from './schema.ts';

export const SECURITY: Topic = {
  name: 'Security',
  description: "Users, the audit log and the console's sign-in.",
  operations: {
    'GET /api/v1/security': {
      id: 'getSecurity',
      summary: "Get the caller's name and the open ports",
      responses: { 200: ['The status.', 'SecurityStatus'] },
    },
    'GET /api/v1/users': {
      id: 'listUsers',
      summary: 'List users',
      access: 'administrator',
      responses: { 200: ['All users.', 'UserList'] },
      errors: [412],
    },
    'POST /api/v1/users': {
      id: 'addUser',
      summary: 'Add a user',
      access: 'administrator',
      body: fromShape(newUser),
      responses: { 201: ['Added.', 'UserWithSecret'] },
      errors: [409, 412],
    },
    'PATCH /api/v1/users/{name}': {
      id: 'changeUser',
      summary: 'Grant and revoke rights',
      access: 'administrator',
      body: fromShape(rightsChange),
      responses: { 200: ['Changed.', 'ChangedUser'] },
      errors: [404, 412],
    },
    'POST /api/v1/users/{name}/rotate': {
      id: 'rotateUserSecret',
      summary: "Replace a user's secret",
      access: 'administrator',
      body: fromShape(rotation),
      responses: { 200: ['The new secret.', 'UserWithSecret'] },
      errors: [404, 412],
    },
    'GET /api/v1/users/{name}/deliveries': {
      id: 'listUserDeliveries',
      summary: 'List what delivers on behalf of a user, who may have been removed',
      access: 'administrator',
      responses: { 200: ['The resources that this name owns.', 'UserDeliveries'] },
      errors: [412],
    },
    'DELETE /api/v1/users/{name}': {
      id: 'removeUser',
      summary: 'Remove a user',
      access: 'administrator',
      responses: { 204: ['Removed.'] },
      errors: [404, 412],
    },
    'GET /api/v1/audit': {
      id: 'listAuditEntries',
      summary: 'Read the audit log',
      access: 'administrator',
      query: query(auditQuery, { search: 'Text in the user, the protocol, the address or the detail.' }),
      responses: { 200: ['The latest entries of all nodes.', 'AuditList'] },
    },
    'GET /api/v1/sign-in': {
      id: 'getSignInMethods',
      summary: 'List the ways to sign in besides a token',
      access: 'public',
      responses: { 200: ['The ways.', 'SignInMethods'] },
    },
    'POST /api/v1/sign-in/start': {
      id: 'startSignIn',
      summary: 'Start a sign-in with OpenID Connect',
      access: 'public',
      body: fromShape(signInStart),
      responses: { 200: ['Where to send the browser.', 'SignInStart'] },
      errors: [412],
    },
    'POST /api/v1/sign-in/finish': {
      id: 'finishSignIn',
      summary: "Exchange the provider's code for a token",
      access: 'public',
      body: fromShape(signInFinish),
      responses: { 200: ['The ID token.', 'SignInToken'] },
      errors: [412],
    },
  },
};
