import * as v from 'valibot';
import {
  declarationsSetting,
  portSetting,
  switchSetting,
} from '../../../src/connectors/kit/shapes/settings.js';
import { filledText, structure } from '../../../src/connectors/kit/shapes/shapes.js';

export const boxDefinition = structure({ name: filledText, note: v.optional(v.string(), '') });

const lines = v.object({
  enable: switchSetting('Serve the Lines protocol.'),
  port: portSetting(0, 'Port of the Lines protocol.'),
  boxes: declarationsSetting(boxDefinition, 'Boxes to create at every start.'),
});
export const settings = v.object({ connectors: v.object({ lines }) });

export type LinesConfig = v.InferOutput<typeof lines>;
