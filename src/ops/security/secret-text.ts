import { pemIn, readPemFile } from '../../input/files/read-file.ts';

/** The two settings that can supply PEM text: directly or as a file. The direct text takes precedence. */
export interface PemPlace {
  readonly dataSetting: string;
  readonly data: string;
  readonly fileSetting: string;
  readonly file: string;
}

export function isGiven({ data, file }: Pick<PemPlace, 'data' | 'file'>): boolean {
  return data !== '' || file !== '';
}

/** The setting that is in effect. */
export function settingOf(place: PemPlace): string {
  return place.data === '' ? place.fileSetting : place.dataSetting;
}

/** Reads the text now. Throws an error that names the setting. */
export function pemOf({ dataSetting, data, fileSetting, file }: PemPlace): string {
  if (data === '') return readPemFile(fileSetting, file);
  const pem = pemIn(data);
  if (pem !== undefined) return pem;
  throw new Error(
    `${dataSetting}: the value is neither PEM text nor its base64 encoding. To name a file, use ${fileSetting}`,
  );
}
