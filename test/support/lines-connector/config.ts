import * as v from 'valibot';
import {
  declarationsSetting,
  inDev,
  optionalPortSetting,
  switchSetting,
  wholeSetting,
} from '../../../src/input/schemas/settings.ts';
import { filledText, structure } from '../../../src/input/schemas/shapes.ts';

export const DEFAULT_PORT = 7311;

/** `note` has no default here, because an update that does not list it would then reset it. */
export const boxDefinition = structure({ name: filledText, note: v.optional(v.string()) });
export const scrollDefinition = structure({ name: filledText });

const lines = v.object({
  enable: inDev(switchSetting('Serve the Lines protocol.'), true),
  port: optionalPortSetting(DEFAULT_PORT, 'Port of the Lines protocol.'),
  connectionsMax: wholeSetting([1], 1_000, 'Open connections. Further ones are closed.'),
  boxes: declarationsSetting(boxDefinition, 'Boxes to create at every start.'),
  scrolls: declarationsSetting(scrollDefinition, 'Scrolls to create at every start.'),
});
export const settings = v.object({ connectors: v.object({ lines }) });

export type LinesConfig = v.InferOutput<typeof lines>;
