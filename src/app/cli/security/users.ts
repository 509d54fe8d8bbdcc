import { InvalidArgumentError, Option, type Command } from 'commander';
import * as v from 'valibot';
import { ACCESSES } from '../../../core/access/resource.ts';
import type { Json } from '../../../ops/api/responses/json.ts';
import { secretProblem, userName, type Rights } from '../../../ops/config/users.ts';
import { issueSecret, type IssuedSecret } from '../../../ops/security/users/verifier.ts';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { repeated } from '../broker/import-options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { responses } from '../client/response-fields.ts';
import { table } from '../terminal/table.ts';

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };

/** `polymq users`. All but `verifier` call a running broker's admin API. */
export function usersCommand(program: Command, terminal: Terminal): void {
  const group = program.command('users').description('manage users, who can log in on every port');
  const define = (usage: string, description: string): Command =>
    addApi(group.command(usage), terminal)
      .description(description)
      .option('--json', 'print one JSON object per line');
  const print = (command: Command, objects: readonly object[], text: string): void =>
    terminal.out(
      command.opts()['json'] === true ? objects.map((one) => `${JSON.stringify(one)}\n`).join('') : text,
    );

  const add = addRights(define('add <name>', "add a user, and print what each protocol's client needs, once"))
    .option('--no-secret', "only give rights to a name that a provider's token or a certificate proves")
    .action(async (name: string, { secret }: { secret: boolean }) => {
      const added = await new ApiClient(add).post(responses.UserWithSecret, 'users', {
        name,
        secret,
        ...rightsIn(add),
      });
      print(add, [added], secretText(added));
      for (const warning of added.warnings ?? []) terminal.error(`polymq: warning: ${warning}\n`);
    });

  const list = define('list', 'list the users and their rights').action(async () => {
    const { users } = await new ApiClient(list).get(responses.UserList, 'users');
    print(list, users, userTable(users));
  });

  for (const verb of ['grant', 'revoke']) {
    const change = addRights(define(`${verb} <name>`, `${verb} rights, also for open connections`)).action(
      async (name: string) => {
        const rights = rightsIn(change);
        if (Object.values(rights).every((one) => one === undefined))
          throw new CommandFailure(EXIT.usage, [
            `Name the rights to ${verb} with --read, --write, --manage or --admin.`,
          ]);
        const { warnings = [], ...user } = await new ApiClient(change).patch(
          responses.ChangedUser,
          `users/${inPath(name)}`,
          { [verb]: rights },
        );
        for (const warning of warnings) terminal.error(`polymq: warning: ${warning}\n`);
        print(change, [user], userTable([user]));
      },
    );
  }

  const rotate = define('rotate <name>', 'give a user a new secret')
    .addOption(
      new Option('--overlap <time>', 'how long the old secret stays valid, such as 0, 30m or 7d')
        .argParser(parseSeconds)
        .default(3600, '1h'),
    )
    .action(async (name: string, { overlap }: { overlap: number }) => {
      const rotated = await new ApiClient(rotate).post(
        responses.UserWithSecret,
        `users/${inPath(name)}/rotate`,
        { overlapSeconds: overlap },
      );
      print(rotate, [rotated], secretText(rotated));
    });

  const remove = define(
    'remove <name>',
    'remove a user and its allowing ACLs, and close its connections',
  ).action(async (name: string) => {
    const { deliveries, text } = await removeUser(remove, name, terminal);
    print(remove, [{ removed: name, ...(deliveries.length > 0 && { deliveries }) }], text);
  });

  group
    .command('verifier <name>')
    .description('create a secret for a user in the configuration file')
    .action((name: string) => printVerifier(name, terminal));
}

type Deliveries = Json<'UserDeliveries'>['deliveries'];

async function removeUser(
  command: Command,
  name: string,
  terminal: Terminal,
): Promise<{ deliveries: Deliveries; text: string }> {
  const api = new ApiClient(command);
  const { users } = await api.get(responses.UserList, 'users');
  await api.delete(v.unknown(), `users/${inPath(name)}`);
  if (users.some((user) => user.name === name && user.declared))
    return {
      deliveries: [],
      text: `The stored user ${name} was removed. The declared one stays, and keeps any ACLs.\n`,
    };
  const deliveries = await readDeliveries(command, name, terminal);
  return { deliveries, text: removalText(name, deliveries) };
}

/** The removal has succeeded even if this fails, as it does for callers who removed themselves. */
async function readDeliveries(command: Command, name: string, terminal: Terminal): Promise<Deliveries> {
  try {
    return (await new ApiClient(command).get(responses.UserDeliveries, `users/${inPath(name)}/deliveries`))
      .deliveries;
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    terminal.error(`polymq: warning: Cannot list the deliveries that ${name} owns. ${error.message}\n`);
    return [];
  }
}

function removalText(name: string, deliveries: Deliveries): string {
  if (deliveries.length === 0) return `${name} removed\n`;
  const list = table(deliveries, [
    { heading: 'KIND', value: ({ kind }) => kind },
    { heading: 'ID', value: ({ id }) => id },
    { heading: 'STATE', value: ({ paused }) => (paused ? 'paused' : 'its owner has other rights') },
  ]);
  return `${name} removed\n\nIt owned these deliveries. They stay paused until you delete them or take them over.\n${list}`;
}

async function printVerifier(name: string, terminal: Terminal): Promise<void> {
  const [issue] = v.safeParse(userName, name).issues ?? [];
  if (issue !== undefined) throw new CommandFailure(EXIT.usage, [`The name ${issue.message}.`]);
  const problem = secretProblem(name);
  if (problem !== undefined) throw new CommandFailure(EXIT.usage, [`${problem}.`]);
  const { issued, verifier } = await issueSecret(name);
  terminal.out(
    `${labelled(secretFields(issued))}\nPut this under authentication.users:\n  - name: '${name.replaceAll("'", "''")}'\n    verifier: ${verifier}\n`,
  );
}

function addRights(command: Command): Command {
  return command
    .option('--read <channel>', 'receive from this channel, where * matches any text; repeatable', repeated)
    .option('--write <channel>', 'send to this channel; repeatable', repeated)
    .option('--manage <channel>', 'create, change and delete this channel; repeatable', repeated)
    .option('--admin', 'everything, including users and backups');
}

function rightsIn(command: Command): Rights {
  const { admin, read, write, manage } = command.opts<Rights>();
  return { admin, read, write, manage };
}

function parseSeconds(text: string): number {
  const [, count, unit = ''] = /^(\d+)([smhd]?)$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('Give a whole number with the unit s, m, h or d.');
  return Number(count) * (UNIT_SECONDS[unit] ?? 1);
}

function userTable(users: readonly Json<'User'>[]): string {
  return table(users, [
    { heading: 'NAME', value: ({ name }) => name },
    ...ACCESSES.map((access) => ({
      heading: access.toUpperCase(),
      value: (user: Json<'User'>) => (user.admin ? '*' : user[access].join(' ') || '-'),
    })),
    { heading: 'NOTES', value: notesOn },
  ]);
}

function notesOn({
  admin,
  declared,
  imported,
  hasSecret,
  scramOnly,
  hidesStored,
  acls,
  wildcardAcls,
  previousSecretExpiresAt: endsAt,
}: Json<'User'>): string {
  const overlap = endsAt !== undefined && `old secret valid until ${new Date(endsAt).toISOString()}`;
  return [
    admin && 'administrator',
    declared && 'declared',
    imported && `imported ${imported}`,
    scramOnly && 'SCRAM only',
    !hasSecret && 'no secret',
    hidesStored && 'hides a stored user',
    acls !== undefined && `ACLs: ${acls}`,
    wildcardAcls !== undefined && `ACLs for User:*: ${wildcardAcls}`,
    overlap,
  ]
    .filter(Boolean)
    .join(', ');
}

function secretText({ user, secret }: Json<'UserWithSecret'>): string {
  if (secret === undefined) return userTable([user]);
  return `${userTable([user])}\nSave these now. They cannot be shown again.\n\n${labelled({ ...secretFields(secret), ...secret.clients })}`;
}

function secretFields({ password, token, signingKey }: Omit<IssuedSecret, 'name'>): Record<string, string> {
  return { Password: password, Token: token, 'Signing key': signingKey };
}

function labelled(values: Readonly<Record<string, string>>): string {
  const width = Math.max(...Object.keys(values).map(({ length }) => length));
  return Object.entries(values)
    .map(([label, value]) => `${label.padEnd(width)}  ${value}\n`)
    .join('');
}
