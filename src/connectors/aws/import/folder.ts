// Finds the templates in a folder that the user has given.
import { dirname, resolve } from 'node:path';
import { markedFilesIn } from '../../../input/files/marked-files.ts';
import { cdkTemplatesIn } from './cdk-output.ts';

/** The section as YAML's top-level key, or in JSON. A template that another file holds as a string has neither. */
const RESOURCES = /^["']?Resources["']?[ \t]*:|"Resources"\s*:\s*\{/m;
const AWS_TYPE = /\bType["']?\s*:\s*["']?AWS::/;

/** The CDK's stacks, and the CloudFormation, SAM and Serverless files that lie directly in the folder. */
export function templatesIn(folder: string): readonly string[] {
  const stacks = cdkTemplatesIn(folder);
  // `cdk.out` also holds the templates of nested stacks, and of stacks that are gone.
  if (stacks.some((path) => resolve(dirname(path)) === resolve(folder))) return stacks;
  return [
    ...stacks,
    ...markedFilesIn(folder, /(?<!\.(tf|tofu|tfvars))\.(ya?ml|json|template)$/i, RESOURCES, AWS_TYPE),
    ...markedFilesIn(folder, /^serverless\.(ya?ml|json)$/, /\bservice["']?\s*:/),
  ];
}
