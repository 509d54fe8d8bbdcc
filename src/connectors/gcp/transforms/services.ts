import type { GcpServices } from '../services.js';
import type { Sandbox } from './sandbox.js';

/** The context of the operations on message transforms. */
export interface TransformServices extends GcpServices {
  readonly sandbox: Sandbox;
}
