import { useState } from 'preact/hooks';
import { api, renewToken, token } from '../api/client.ts';
import type { ChangedUser, User, UserWithSecret } from '../api/gen/responses.ts';
import { knownProtocols } from '../lib/protocols.ts';
import { CodeBlock } from '../ui/code.tsx';
import { Dialog, FormDialog } from '../ui/dialog.tsx';
import { Labelled, TextField } from '../ui/inputs.tsx';
import { Alert } from '../ui/states.tsx';

export const RIGHTS = [
  ['read', 'Read', 'The channels to receive from, one on each line. * matches any text.'],
  ['write', 'Write', 'The channels to send to.'],
  ['manage', 'Manage', 'The channels to create, change and delete.'],
] as const;

const OVERLAPS = {
  0: 'Ends now',
  3600: 'Stays valid for an hour',
  86_400: 'Stays valid for a day',
  604_800: 'Stays valid for a week',
};

type Rights = Pick<User, 'admin' | 'read' | 'write' | 'manage'>;

interface Props<Subject = User> {
  readonly user: Subject;
  readonly close: () => void;
  readonly done: (result?: UserWithSecret) => void;
}

const userPath = ({ name }: User): string => `users/${encodeURIComponent(name)}`;

function without(all: Rights, some: Rights): object {
  const lists = RIGHTS.map(
    ([right]) => [right, all[right].filter((one) => !some[right].includes(one))] as const,
  );
  return { admin: all.admin && !some.admin, ...Object.fromEntries(lists) };
}

/** One for each line, or after a comma and a space. A name with a space stays whole, so that the broker can say how to write it. */
function patternsIn(text: string): string[] {
  return text
    .split(/,?[ \t]*\n|,\s+|,$/)
    .map((line) => line.trim())
    .filter((line) => line !== '');
}

/** Adds a user, or changes the rights of one. */
export function RightsDialog({ user, close, done }: Props<User | undefined>) {
  const prefixes = knownProtocols().protocols.flatMap(({ channelPrefixes }) => channelPrefixes);
  const [name, setName] = useState('');
  const [admin, setAdmin] = useState(user?.admin ?? false);
  const [secret, setSecret] = useState(true);
  const [texts, setTexts] = useState(
    Object.fromEntries(RIGHTS.map(([right]) => [right, user?.[right].join('\n')])),
  );
  const submit = async (): Promise<void> => {
    const patterns = (right: string): string[] => patternsIn(texts[right] ?? '');
    const rights = { admin, read: patterns('read'), write: patterns('write'), manage: patterns('manage') };
    if (user === undefined)
      done(await api<UserWithSecret>('users', { body: { name: name.trim(), secret, ...rights } }));
    else {
      const { warnings = [], ...changed } = await api<ChangedUser>(userPath(user), {
        method: 'PATCH',
        body: { grant: without(rights, user), revoke: without(user, rights) },
      });
      done({ user: changed, warnings });
    }
  };
  return (
    <FormDialog
      title={user ? `Rights of ${user.name}` : 'Add a user'}
      button={user ? 'Save' : 'Add'}
      submit={submit}
      close={close}
    >
      {!user && <TextField label="Name" value={name} set={setName} required />}
      {!admin && (
        <p class="muted">
          A channel is a resource’s name behind its protocol’s prefix, such as{' '}
          <code>{prefixes[0]}orders</code>. The prefixes are{' '}
          {prefixes.map((prefix) => (
            <span key={prefix}>
              <code>{prefix}</code>{' '}
            </span>
          ))}
        </p>
      )}
      {!admin &&
        RIGHTS.map(([right, label, help]) => (
          <TextField
            key={right}
            label={label}
            help={help}
            rows={2}
            value={texts[right] ?? ''}
            set={(text) => setTexts((all) => ({ ...all, [right]: text }))}
          />
        ))}
      <label class="row">
        <input type="checkbox" checked={admin} onChange={() => setAdmin(!admin)} /> Administrator, with every
        right
      </label>
      {!user && (
        <label class="row">
          <input type="checkbox" checked={!secret} onChange={() => setSecret(!secret)} /> No secret: uses
          single sign-on or a certificate
        </label>
      )}
    </FormDialog>
  );
}

export function RotateDialog({ user, close, done }: Props) {
  const [overlap, setOverlap] = useState('3600');
  const submit = async (): Promise<void> => {
    const rotation = api<UserWithSecret>(`${userPath(user)}/rotate`, {
      body: { overlapSeconds: Number(overlap) },
    });
    const isOwn = token.get().startsWith(`${user.name}~`);
    done(await (isOwn ? renewToken(rotation, ({ secret }) => secret?.token ?? '') : rotation));
  };
  return (
    <FormDialog title={`New secret for ${user.name}`} button="Rotate secret" submit={submit} close={close}>
      <Labelled label="The old secret" help="Connections that use it are closed when it ends.">
        {(control) => (
          <select {...control} value={overlap} onChange={(event) => setOverlap(event.currentTarget.value)}>
            {Object.entries(OVERLAPS).map(([seconds, text]) => (
              <option key={seconds} value={seconds}>
                {text}
              </option>
            ))}
          </select>
        )}
      </Labelled>
    </FormDialog>
  );
}

export function RemoveDialog({ user, close, done }: Props) {
  const submit = (): Promise<void> => api(userPath(user), { method: 'DELETE' }).then(() => done());
  return (
    <FormDialog title={`Remove ${user.name}?`} button="Remove user" isDangerous submit={submit} close={close}>
      <p>
        Its connections are closed, and its device sessions are deleted with their messages. Queues and topics
        are kept.
      </p>
    </FormDialog>
  );
}

export function SecretDialog({
  of: { user, secret, warnings = [] },
  close,
}: {
  readonly of: UserWithSecret;
  readonly close: () => void;
}) {
  if (secret === undefined) return null;
  return (
    <Dialog title={`Credentials of ${user.name}`} isDrawer close={close}>
      <div class="dialog-body">
        <Alert>Save these now. They cannot be shown again.</Alert>
        {warnings.map((text) => (
          <Alert key={text}>{text}</Alert>
        ))}
        {Object.entries({ Password: secret.password, Token: secret.token, ...secret.clients }).map(
          ([label, text]) => (
            <section key={label}>
              <h3>{label}</h3>
              <CodeBlock text={text} what={label} />
            </section>
          ),
        )}
      </div>
    </Dialog>
  );
}
