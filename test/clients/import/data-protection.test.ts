import { expect, it } from 'vitest';
import { polymq, written } from './rig.ts';

const FILES = {
  CloudFormation: {
    'stack.yaml': `Resources:
  Cards:
    Type: AWS::SNS::Topic
    Properties: { TopicName: cards, DataProtectionPolicy: { Name: deny, Version: '2021-06-01', Statement: [] } }
`,
  },
  Terraform: {
    'main.tf': `resource "aws_sns_topic" "cards" { name = "cards" }
resource "aws_sns_topic_data_protection_policy" "cards" {
  arn    = aws_sns_topic.cards.arn
  policy = "{}"
}
`,
  },
  "Terraform's registry module": {
    'main.tf': `module "cards" {
  source                 = "terraform-aws-modules/sns/aws"
  name                   = "cards"
  data_protection_policy = "{}"
}
`,
  },
};
const NOT_ENFORCED = 'Polymq does not enforce SNS data protection policies';

it.each(Object.entries(FILES))(
  'a data protection policy in %s stops `serve`, and is skipped by `dev` and by a conversion',
  async (_name, files) => {
    const file = written(files);
    const outcomes = [
      await polymq(['config', '--import', file]),
      await polymq(['config', '--profile', 'dev', '--import', file]),
      await polymq(['import', file]),
    ];
    expect(outcomes.map(({ code }) => code)).toEqual([2, 0, 0]);
    for (const { error } of outcomes) expect(error).toContain(NOT_ENFORCED);
  },
);
