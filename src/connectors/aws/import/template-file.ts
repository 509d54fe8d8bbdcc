import { basename, parse } from 'node:path';
import { parseForeignYaml } from '../../kit/foreign-file.ts';
import { asText } from '../../../input/files/scalars.ts';
import type { ForeignFile, ImportOptions } from '../../kit/importer.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { cdkStackOf } from './cdk-output.ts';
import { environmentRegion, tableOf } from './intrinsics.ts';

/** A template with what its deployment would say about it. */
export interface StackSource {
  readonly path: string;
  readonly template: Table;
  readonly name: string;
  /** Tells the stack apart from the others of an import, also when it has no name. */
  readonly label: string;
  /** Undefined: neither the file nor the user names one. */
  readonly region: string | undefined;
  /** Whether the emulator knows a function by its FunctionName, and not by its logical id. */
  readonly invokesByName: boolean;
  /** What was left out or changed while the file was read. */
  readonly notes: readonly (readonly [place: string, text: string])[];
}

/** Reads a CloudFormation, SAM or CDK-synthesized template. Undefined: the file is none. Throws ContentError. */
export function readTemplate(file: ForeignFile, options: ImportOptions): StackSource | undefined {
  const { path, text } = file;
  const notes: [string, string][] = [];
  const isLoose = file.syntaxError !== undefined && /^\s*\{?\s*["']?Resources["']?\s*:/m.test(text);
  const template = isLoose
    ? parseForeignYaml(text, (warning, line) => notes.push([`line ${line}`, warning]))
    : file.data;
  if (!isTemplate(template)) return undefined;
  const { parameters } = options;
  const cdk = cdkStackOf(path);
  // The CDK names a template after its stack.
  const own = cdk?.name ?? /^([\w-]+)\.template\.json$/i.exec(basename(path))?.[1];
  const name = parameters.get('AWS::StackName') ?? own;
  if (name === undefined && /(Queue|Topic)Name":[^:]*:[^:]*AWS::StackName/.test(JSON.stringify(template)))
    notes.push([
      'AWS::StackName',
      'the stack is called local. Rename it with --parameter AWS::StackName=NAME',
    ]);
  return {
    path,
    template,
    name: name ?? 'local',
    label: own ?? labelOf(path),
    region: parameters.get('AWS::Region') ?? cdk?.region ?? environmentRegion(options),
    invokesByName: false,
    notes,
  };
}

function isTemplate(data: unknown): data is Table {
  const { AWSTemplateFormatVersion, Resources } = tableOf(data);
  const isResource = (resource: unknown): boolean =>
    asText(tableOf(resource)['Type'])?.includes('::') === true;
  return AWSTemplateFormatVersion !== undefined || Object.values(tableOf(Resources)).some(isResource);
}

/** A project usually calls every template `template.yaml`, so that its folder says more. */
function labelOf(path: string): string {
  const { dir, name } = parse(path);
  return (name === 'template' && dir !== '' ? basename(dir) : name).replace(/[^\w-]/g, '-');
}
