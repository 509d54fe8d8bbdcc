import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import type { KafkaWireClient } from './kafka-wire.ts';

const SHA_256 = 1;

/** An upsertion for AlterUserScramCredentials. */
export function scramCredential(name: string, password: string, iterations = 4096) {
  const salt = randomBytes(16);
  return {
    name,
    mechanism: SHA_256,
    iterations,
    salt,
    saltedPassword: pbkdf2Sync(password, salt, iterations, 32, 'sha256'),
  };
}

const send = (wire: KafkaWireClient, message: string) =>
  wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from(message) });

export async function logInWithPlain(wire: KafkaWireClient, name: string, password: string) {
  await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
  return send(wire, `\0${name}\0${password}`);
}

/** Uses SCRAM-SHA-256, and returns the last response. */
export async function logInWithScram(wire: KafkaWireClient, name: string, password: string) {
  await wire.call('SaslHandshake', 1, { mechanism: 'SCRAM-SHA-256' });
  const first = `n=${name},r=${randomBytes(12).toString('hex')}`;
  const response = await send(wire, `n,,${first}`);
  if (response.errorCode !== 0) return response;
  const challenge = Buffer.from(response.authBytes).toString();
  const [nonce, salt = '', iterations] = challenge.split(',').map((part) => part.slice(2));
  const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256');
  const key = createHmac('sha256', salted).update('Client Key').digest();
  const last = `c=biws,r=${nonce}`;
  const signature = createHmac('sha256', createHash('sha256').update(key).digest())
    .update(`${first},${challenge},${last}`)
    .digest();
  return send(
    wire,
    `${last},p=${Buffer.from(key.map((byte, i) => byte ^ signature[i]!)).toString('base64')}`,
  );
}
