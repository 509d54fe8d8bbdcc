import { ContentError } from '../../../input/files/problem.ts';
import type { ForeignFile, Importer } from '../../kit/importer.ts';
import { importStack } from './cloudformation.ts';
import { importElasticMq, isElasticMq } from './elasticmq.ts';
import { importGoAws, isGoAws } from './goaws.ts';
import { Plan } from './plan.ts';
import { stacksOf } from './stack-set.ts';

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
