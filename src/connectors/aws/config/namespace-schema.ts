import { textLike } from '../../../input/schemas/shapes.ts';

export const REGION = /^[a-z0-9-]{1,64}$/;
export const ACCOUNT_ID = /^\d{12}$/;
/** The placeholder in ARNs while no region is configured. */
export const NO_REGION = 'kubemq';

export const regionText = textLike(REGION, '1 to 64 lowercase letters, digits or hyphens');
export const accountIdText = textLike(ACCOUNT_ID, '12 digits');

export interface Namespace {
  readonly region: string;
  readonly accountId: string;
}
