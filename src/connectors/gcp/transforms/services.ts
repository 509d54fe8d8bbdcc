import type { GcpServices } from '../services.ts';
import type { Sandbox } from './sandbox.ts';

/** The context of the operations on message transforms. */
export interface TransformServices extends GcpServices {
  readonly sandbox: Sandbox;
}
