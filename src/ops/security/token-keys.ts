import { createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readSharedSecretFile } from '../../input/files/read-file.ts';
import type { AuthenticationConfig } from '../config/security.ts';
import { pemOf, settingOf } from './secret-text.ts';
import { describeError } from '../../core/errors.ts';

const KEY_SETTING = 'AUTHENTICATION_JWT_CONFIG_KEY';
const FILE_SETTING = 'AUTHENTICATION_JWT_CONFIG_FILE_PATH';
/** The size of SHA-256's output, which RFC 7518, section 3.2, requires of a key for HS256. */
const SECRET_BYTES_MIN = 32;

/** The key that verifies tokens. Throws an error that names the setting. */
export function readTokenKey({ key, filePath, signatureType }: AuthenticationConfig['jwtConfig']): {
  readonly key: KeyObject;
  readonly warning?: string | undefined;
} {
  if (signatureType.startsWith('HS')) {
    const { secret, warning } =
      key === '' ? readSharedSecretFile(FILE_SETTING, filePath) : { secret: Buffer.from(key.trim()) };
    if (secret.length < SECRET_BYTES_MIN)
      throw new Error(
        `${key === '' ? FILE_SETTING : KEY_SETTING}: the secret has fewer than ${SECRET_BYTES_MIN} bytes, so anyone who sees a token could ` +
          'guess it and sign others. Create one with `openssl rand -hex 32`, and sign the tokens with that',
      );
    return { key: createSecretKey(secret), warning };
  }
  const place = { dataSetting: KEY_SETTING, data: key, fileSetting: FILE_SETTING, file: filePath };
  const advice = `${signatureType} (AUTHENTICATION_JWT_CONFIG_SIGNATURE_TYPE) needs a public key or a certificate in PEM format`;
  let pem: string;
  try {
    pem = pemOf(place);
  } catch (error) {
    throw new Error(`${describeError(error)}. ${advice}`, { cause: error });
  }
  try {
    return { key: createPublicKey(pem) };
  } catch (error) {
    throw new Error(`${settingOf(place)}: the key cannot be used (${describeError(error)}). ${advice}`, {
      cause: error,
    });
  }
}
