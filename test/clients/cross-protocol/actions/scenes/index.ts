/* For each kind of resource: situations in which one is deleted or purged, with the words that an operator must get. */
import { AWS_SCENES } from './aws.ts';
import { BROKER_SCENES } from './brokers.ts';
import { NATIVE_SCENES } from './native.ts';
import type { Scenes } from './stage.ts';

export const SCENES: Scenes = { ...AWS_SCENES, ...BROKER_SCENES, ...NATIVE_SCENES };
