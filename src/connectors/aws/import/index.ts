import { ContentError } from '../../../input/files/problem.js';
import type { ForeignFile, Importer } from '../../kit/importer.js';
import { importStack } from './cloudformation.js';
import { importElasticMq, isElasticMq } from './elasticmq.js';
import { importGoAws, isGoAws } from './goaws.js';
import { Plan } from './plan.js';
import { stacksOf } from './stack-set.js';

/** Converts the files of tools that define SQS queues and SNS topics. */
export const importAwsFile: Importer = async (file, options, together) => {
  refuseProgram(file);
  const { data } = file;
  const plan = new Plan(options.lambdaEndpoint);
  plan.isLenient = options.isOn?.('connectors.aws.lenient') === true;
  plan.refusesDataProtection = options.isOn?.('connectors.aws.captureDeliveries') === false;
  const stacks = stacksOf(together, options);
  const stack = stacks.rootOf(file);
  if (stack !== undefined && !stacks.all.includes(stack))
    return { settings: {}, notes: ['it is imported as a nested stack of another file'] };
  if (stack !== undefined) importStack(stack, stacks.all, plan);
  else if (isElasticMq(file.text)) importElasticMq(file, options, plan);
  else if (isGoAws(data)) importGoAws(data, options, plan);
  else return undefined;
  return plan.finish();
};

function refuseProgram({ path, text }: ForeignFile): void {
  if (!/\.([cm]?[jt]s|py|java|cs|go)$/.test(path)) return;
  const cause = 'the file is a program, and an import never runs code';
  if (/aws[-_.]?cdk|Amazon\.CDK/.test(text))
    throw new ContentError(`${cause}. Run \`cdk synth\` and import the folder cdk.out`);
  if (/serverless[^/\\]*$/.test(path) || /\bservice\b[^]*\bprovider\b/.test(text.slice(0, 4096)))
    throw new ContentError(`${cause}. Run \`serverless print > printed.yml\` and import that file`);
}
