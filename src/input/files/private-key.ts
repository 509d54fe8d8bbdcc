import { createPrivateKey } from 'node:crypto';
import { FileError, readTextFile } from './read-file.ts';

/** PKCS #8, and the older format of `openssl rsa -aes256`. */
const ENCRYPTED = /^(-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: *4, *ENCRYPTED)/m;

/** A passphrase, given as text or as the first line of a file. The text wins. */
export interface PassphrasePlace {
  readonly textSetting: string;
  readonly text: string;
  readonly fileSetting: string;
  readonly file: string;
}

/** The place of the settings `NAME` and `NAME_FILENAME`. */
export function passphraseAt(name: string, text: string, file: string): PassphrasePlace {
  return { textSetting: name, text, fileSetting: `${name}_FILENAME`, file };
}

/** The key that `keySetting` gave, as unencrypted PEM. A key that is not encrypted is returned as it is. Throws FileError. */
export function decryptKey(keySetting: string, pem: string, place: PassphrasePlace): string {
  if (!ENCRYPTED.test(pem)) return pem;
  const { textSetting, text, fileSetting, file } = place;
  if (text === '' && file === '')
    throw new FileError(
      `${keySetting}: the private key is encrypted. Give its passphrase in ${textSetting}, or in a file named by ${fileSetting}`,
    );
  // As with OpenSSL's `-passin file:`, spaces belong to the passphrase.
  const passphrase = text === '' ? (readTextFile(fileSetting, file).split(/\r?\n/)[0] ?? '') : text;
  try {
    return createPrivateKey({ key: pem, passphrase }).export({ type: 'pkcs8', format: 'pem' });
  } catch (cause) {
    const isUnsupported = (cause as NodeJS.ErrnoException).code === 'ERR_OSSL_EVP_UNSUPPORTED';
    throw new FileError(
      isUnsupported
        ? `${keySetting}: the private key is encrypted with a cipher that Node.js does not support. Convert it with \`openssl pkcs8 -topk8 -v2 aes256\``
        : `${text === '' ? fileSetting : textSetting}: the passphrase does not decrypt the private key of ${keySetting}. Check the passphrase, and that the key is complete`,
      { cause },
    );
  }
}
