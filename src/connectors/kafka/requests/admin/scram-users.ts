import { SCRAM_ITERATIONS, type ScramHash } from '../../../kit/access/secrets.ts';
import type { Call, Handler, Handlers } from '../../session/handler.ts';
import { distinct, mapInSlices, repeatedKeys } from '../../session/lists.ts';
import { CLUSTER_DENIED } from '../../session/operations.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import { isRefused } from '../../session/rights.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { NewScramCredential, ScramUsers } from '../../../kit/access/stored-access.ts';
import { PREFIX } from '../../topics/names.ts';
import { administering, requireSuperUser } from './outcomes.ts';
import { NO_HOST } from '../../../../core/access/resource.ts';

/** By Kafka's number for the mechanism. */
const HASHES = new Map<number, ScramHash>([
  [1, 'sha256'],
  [2, 'sha512'],
]);
const ITERATIONS_MAX = 16_384;
const SALT_BYTES_MAX = 1_024;
const REPEATED = {
  errorCode: ErrorCode.DUPLICATE_RESOURCE,
  errorMessage: 'The request names this user more than once.',
};
const UNKNOWN = { errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage: 'The user does not exist.' };
/** Kafka has this code when its metadata version is too old for SCRAM. */
const READ_ONLY = {
  errorCode: ErrorCode.UNSUPPORTED_VERSION,
  errorMessage:
    'Users cannot be changed, because this broker has no administrator. Use `polymq secure`, or set CONNECTORS_KAFKA_AUTHORIZER=true.',
};

const describeUserScramCredentials: Handler<'DescribeUserScramCredentials'> = {
  versions: [0, 0],
  async handle({ users }, call) {
    const { shared } = call;
    if (isRefused(call, 'cluster')) return CLUSTER_DENIED;
    const asked = (users ?? []).map(({ name }) => name);
    const repeated = repeatedKeys(asked, (name) => name);
    const results = await mapInSlices(
      [...(asked.length > 0 ? new Set(asked) : shared.users.names())],
      (user) => {
        if (repeated.has(user)) return { user, ...REPEATED };
        const credentialInfos = [...HASHES].flatMap(([mechanism, hash]) => {
          const { iterations, secrets } = shared.users.scramLoginOf(hash, user);
          return secrets.length > 0 ? { mechanism, iterations } : [];
        });
        return credentialInfos.length > 0
          ? { user, errorMessage: null, credentialInfos }
          : { user, ...UNKNOWN };
      },
    );
    return { errorMessage: null, results };
  },
};

const alterUserScramCredentials: Handler<'AlterUserScramCredentials'> = {
  versions: [0, 0],
  async handle({ deletions, upsertions }, call) {
    const all: Alteration[] = [...deletions, ...upsertions.map((one) => ({ ...one, credential: one }))];
    // As in Kafka, an error in a user's first change is reported before its repetition.
    const each = distinct(all.toReversed(), ({ name }) => name).reverse();
    const { scram } = call.shared.authorizer;
    if (scram === undefined) return { results: each.map(({ name }) => ({ user: name, ...READ_ONLY })) };
    const repeated = repeatedKeys(all, ({ name }) => name);
    const run = administering(call);
    const results = await mapInSlices(each, async (one) => ({
      user: one.name,
      ...(await run(async () => {
        const hash = validate(one, call);
        if (repeated.has(one.name)) throw new KafkaError(REPEATED.errorCode, REPEATED.errorMessage);
        await alter(scram, hash, one, call);
      })),
    }));
    return { results };
  },
};

interface Alteration {
  readonly name: string;
  readonly mechanism: number;
  readonly credential?: NewScramCredential;
}

function unacceptable(message: string): KafkaError {
  return new KafkaError(ErrorCode.UNACCEPTABLE_CREDENTIAL, message);
}

/** Returns the mechanism's hash. */
function validate({ name, mechanism, credential }: Alteration, { shared }: Call): ScramHash {
  const hash = HASHES.get(mechanism);
  if (name === '') throw unacceptable("The user's name is empty.");
  if (hash === undefined)
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_SASL_MECHANISM,
      `No SCRAM mechanism has the number ${mechanism}.`,
    );
  if (credential !== undefined) requireAcceptable(credential);
  else if (shared.users.scramLoginOf(hash, name).secrets.length === 0)
    throw new KafkaError(UNKNOWN.errorCode, 'The user has no credential for this mechanism.');
  return hash;
}

async function alter(
  scram: ScramUsers,
  hash: ScramHash,
  { name, credential }: Alteration,
  call: Call,
): Promise<void> {
  const { authorizer } = call.shared;
  const { clients } = authorizer;
  if (
    authorizer.isSuperUser(name, NO_HOST) ||
    (clients.hasRules && (scram.isFullUser(name) || clients.clientOf(name, NO_HOST).reaches(PREFIX)))
  )
    requireSuperUser(call, 'change a user who has rights besides ACLs');
  await scram.change(name, hash, credential).catch((caught: unknown) => {
    const { kind, message } = BrokerError.from(caught);
    if (kind === 'not-found') throw new KafkaError(UNKNOWN.errorCode, message);
    throw kind === 'invalid-argument' ? unacceptable(message) : caught;
  });
  call.client.noteChange(
    'AlterUserScramCredentials',
    `${credential ? 'set' : 'remove'} ${hash} of ${name}`,
    'user',
  );
}

function requireAcceptable({ iterations, salt, saltedPassword }: NewScramCredential): void {
  if (iterations < SCRAM_ITERATIONS || iterations > ITERATIONS_MAX)
    throw unacceptable(`A credential has ${SCRAM_ITERATIONS} to ${ITERATIONS_MAX} iterations.`);
  if (salt.length > SALT_BYTES_MAX || saltedPassword.length === 0)
    throw unacceptable(`A credential has a salted password, and a salt of up to ${SALT_BYTES_MAX} bytes.`);
}

export const SCRAM_USER_HANDLERS: Handlers = {
  DescribeUserScramCredentials: describeUserScramCredentials,
  AlterUserScramCredentials: alterUserScramCredentials,
};
