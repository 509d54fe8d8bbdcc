import { createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readSharedSecretFile } from '../../input/files/read-file.js';
import type { AuthenticationConfig } from '../config/security.js';
import { pemOf, settingOf } from './secret-text.js';
import { describeError } from '../../core/errors.js';

const KEY_SETTING = 'AUTHENTICATION_JWT_CONFIG_KEY';
const FILE_SETTING = 'AUTHENTICATION_JWT_CONFIG_FILE_PATH';

/**
 * The keys that verify tokens: one, unless a secret file is not UTF-8 text (see `readSharedSecretFile`).
 * Throws an error that names the setting.
 */
export function readTokenKeys({
  key,
  filePath,
  signatureType,
}: AuthenticationConfig['jwtConfig']): readonly KeyObject[] {
  if (signatureType.startsWith('HS')) {
    if (key === '')
      return readSharedSecretFile(FILE_SETTING, filePath).map((secret) => createSecretKey(secret));
    if (key.trim() === '')
      throw new Error(`${KEY_SETTING}: the secret is empty. Set it to the secret that signs the tokens`);
    return [createSecretKey(Buffer.from(key.trim()))];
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
    return [createPublicKey(pem)];
  } catch (error) {
    throw new Error(`${settingOf(place)}: the key cannot be used (${describeError(error)}). ${advice}`, {
      cause: error,
    });
  }
}

export function areSameKeys(a: readonly KeyObject[], b: readonly KeyObject[]): boolean {
  return a.length === b.length && a.every((key, index) => b[index]?.equals(key) === true);
}
