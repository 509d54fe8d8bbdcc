/** The arguments that a resource takes from the variables of the same names. */
const passed = (names: string, from = (name: string): string => `var.${name}`): string =>
  names
    .split(/\s+/)
    .map((name) => `${name} = ${from(name)}`)
    .join('\n');

/** The same, from the attributes of `each.value`. */
const fromEach = (names: string): string => passed(names, (name) => `lookup(each.value, "${name}", null)`);

const outputs = (prefix: string, resource: string, names: string): string =>
  names
    .split(' ')
    .map((name) => `output "${prefix}${name}" { value = one(${resource}[*].${name.replace('_static', '')}) }`)
    .join('\n');

const INHERITED = `content_based_deduplication deduplication_scope delay_seconds fifo_throughput_limit kms_master_key_id
  kms_data_key_reuse_period_seconds message_retention_seconds receive_wait_time_seconds sqs_managed_sse_enabled visibility_timeout_seconds`;

/** The policy of the module's queue `resource`, whose variables have `infix` in their names. */
const queuePolicy = (resource: string, infix: string): string => `
variable "${infix}_policy_statements" { default = {} }
data "aws_iam_policy_document" "${resource}" {
  source_policy_documents   = var.source_${infix}_policy_documents
  override_policy_documents = var.override_${infix}_policy_documents
  dynamic "statement" {
    for_each = var.${infix}_policy_statements == null ? {} : var.${infix}_policy_statements
    content {
      ${passed('sid effect actions not_actions not_resources principals not_principals', (name) => `lookup(statement.value, "${name}", null)`)}
      resources = lookup(statement.value, "resources", aws_sqs_queue.${resource}[*].arn)
      condition = lookup(statement.value, "condition", lookup(statement.value, "conditions", null))
    }
  }
}
resource "aws_sqs_queue_policy" "${resource}" {
  count     = var.create_${infix}_policy == true ? length(aws_sqs_queue.${resource}) : 0
  queue_url = aws_sqs_queue.${resource}[0].url
  policy    = data.aws_iam_policy_document.${resource}.json
}`;

const SQS = `
variable "create" { default = true }
variable "create_dlq" { default = false }
variable "create_dlq_redrive_allow_policy" { default = true }
locals {
  fifo     = tobool(var.fifo_queue) == true
  prefixed = var.use_name_prefix == true
  base     = var.name == null ? null : trimsuffix(var.name, ".fifo")
  dlq_base = var.dlq_name != null ? trimsuffix(var.dlq_name, ".fifo") : local.base == null ? null : "\${local.base}-dlq"
  redrive  = try(jsondecode(var.redrive_policy), var.redrive_policy)
  allow    = try(jsondecode(var.redrive_allow_policy), var.redrive_allow_policy)
}
resource "aws_sqs_queue" "this" {
  count       = var.create ? 1 : 0
  name        = local.prefixed || local.base == null ? null : "\${local.base}\${local.fifo ? ".fifo" : ""}"
  name_prefix = local.prefixed ? "\${local.base}-" : var.name_prefix
  ${passed(`${INHERITED} fifo_queue max_message_size policy region tags`)}
  redrive_policy = (var.create_dlq
    ? jsonencode(merge({ deadLetterTargetArn = aws_sqs_queue.dlq[0].arn, maxReceiveCount = 5 }, local.redrive))
    : try(length(local.redrive), 0) > 0 ? jsonencode(local.redrive) : null)
  redrive_allow_policy = !var.create_dlq && try(length(local.allow), 0) > 0 ? jsonencode(local.allow) : null
}
resource "aws_sqs_queue" "dlq" {
  count       = var.create && var.create_dlq ? 1 : 0
  name        = local.prefixed || local.dlq_base == null ? null : "\${local.dlq_base}\${local.fifo ? ".fifo" : ""}"
  name_prefix = local.prefixed ? "\${local.dlq_base}-" : null
  ${passed(INHERITED, (name) => `var.dlq_${name} != null ? var.dlq_${name} : var.${name}`)}
  ${passed('fifo_queue max_message_size region')}
  tags = merge(var.tags, var.dlq_tags)
  redrive_allow_policy = (var.create_dlq_redrive_allow_policy
    ? jsonencode(merge({ redrivePermission = "byQueue", sourceQueueArns = [aws_sqs_queue.this[0].arn] }, var.dlq_redrive_allow_policy))
    : null)
}
${queuePolicy('this', 'queue')}
${queuePolicy('dlq', 'dlq_queue')}
${['queue_', 'sqs_queue_', 'this_sqs_queue_'].map((prefix) => outputs(prefix, 'aws_sqs_queue.this', 'id arn arn_static url name')).join('\n')}
${outputs('dead_letter_queue_', 'aws_sqs_queue.dlq', 'id arn arn_static url name')}
`;

const SNS = `
variable "create" { default = true }
variable "create_sns_topic" { default = true }
variable "create_subscription" { default = true }
variable "subscriptions" { default = {} }
locals {
  create   = var.create && var.create_sns_topic
  prefixed = var.use_name_prefix == true
  base     = var.name == null ? null : trimsuffix(var.name, ".fifo")
}
resource "aws_sns_topic" "this" {
  count       = local.create ? 1 : 0
  name        = local.prefixed || local.base == null ? null : "\${local.base}\${tobool(var.fifo_topic) == true ? ".fifo" : ""}"
  name_prefix = local.prefixed ? "\${local.base}-" : var.name_prefix
  policy      = var.create_topic_policy == false ? var.topic_policy : var.policy
  signature_version = tobool(var.fifo_topic) == true ? null : var.signature_version
  ${passed(`archive_policy content_based_deduplication delivery_policy display_name fifo_throughput_scope fifo_topic kms_master_key_id
    region tags tracing_config`)}
}
resource "aws_sns_topic_data_protection_policy" "this" {
  count = local.create && var.data_protection_policy != null ? 1 : 0
}
resource "aws_sns_topic_subscription" "this" {
  for_each  = local.create && var.create_subscription ? var.subscriptions : {}
  topic_arn = aws_sns_topic.this[0].arn
  ${fromEach('protocol endpoint delivery_policy filter_policy filter_policy_scope raw_message_delivery redrive_policy replay_policy')}
}
${['topic_', 'sns_topic_', 'this_sns_topic_'].map((prefix) => outputs(prefix, 'aws_sns_topic.this', 'id arn name owner')).join('\n')}
`;

const LAMBDA = `
variable "create" { default = true }
variable "create_function" { default = true }
variable "create_layer" { default = false }
variable "event_source_mapping" { default = {} }
locals { create = var.create && var.create_function && !var.create_layer }
resource "aws_lambda_function" "this" {
  count = local.create ? 1 : 0
  ${passed('function_name timeout reserved_concurrent_executions')}
}
resource "aws_lambda_event_source_mapping" "this" {
  for_each      = local.create ? var.event_source_mapping : {}
  function_name = var.function_name
  ${fromEach('event_source_arn batch_size maximum_batching_window_in_seconds enabled function_response_types scaling_config')}
  filter_criteria {
    filter = flatten([lookup(each.value, "filter_criteria", null) == null ? [] : each.value.filter_criteria])
  }
}
${outputs('lambda_function_', 'aws_lambda_function.this', 'arn arn_static qualified_arn version')}
output "lambda_function_name" { value = var.function_name }
`;

const defaults = (value: string, names: string): string =>
  names
    .split(/\s+/)
    .map((name) => `variable "${name}" { default = ${value} }`)
    .join('\n');
const suffixed = (kind: string): string =>
  `var.append_${kind}_postfix ? "\${replace(each.key, "_", "-")}-${kind}" : each.key`;

const EVENTBRIDGE = `
${defaults('true', 'create create_bus create_rules create_targets create_schedules create_schedule_groups append_rule_postfix append_schedule_postfix')}
${defaults('false', 'create_archives')}
${defaults('{}', 'rules targets archives schedules schedule_groups')}
${defaults('"default"', 'bus_name')}
data "aws_cloudwatch_event_bus" "this" { name = var.bus_name }
resource "aws_cloudwatch_event_bus" "this" {
  count       = var.create && var.create_bus ? 1 : 0
  name        = var.bus_name
  description = var.bus_description
  ${passed('region tags')}
}
resource "aws_cloudwatch_event_rule" "this" {
  for_each       = var.create && var.create_rules ? var.rules : {}
  name           = ${suffixed('rule')}
  event_bus_name = var.bus_name
  is_enabled     = try(tobool(each.value.enabled), tobool(each.value.state), null)
  state          = can(tobool(each.value.state)) ? null : try(upper(each.value.state), null)
  tags           = merge(var.tags, { Name = ${suffixed('rule')} })
  ${fromEach('description event_pattern schedule_expression')}
}
resource "aws_cloudwatch_event_target" "this" {
  for_each = var.create && var.create_targets ? merge([
    for key in keys(var.rules) : { for one in lookup(var.targets, key, []) : one.name => merge(one, { rule = key }) }
  ]...) : {}
  event_bus_name = var.bus_name
  rule           = aws_cloudwatch_event_rule.this[each.value.rule].name
  arn            = each.value.arn
  role_arn       = lookup(each.value, "attach_role_arn", false) == false ? null : "role"
  ${fromEach('target_id input input_path http_target retry_policy')}
  input_transformer = try({
    input_paths    = lookup(each.value.input_transformer, "input_paths", null)
    input_template = chomp(each.value.input_transformer.input_template)
  }, null)
  sqs_target         = try({ message_group_id = each.value.message_group_id }, null)
  dead_letter_config = try({ arn = each.value.dead_letter_arn }, null)
}
resource "aws_cloudwatch_event_archive" "this" {
  for_each         = var.create && var.create_archives ? var.archives : {}
  name             = lookup(each.value, "name", each.key)
  event_source_arn = lookup(each.value, "event_source_arn", data.aws_cloudwatch_event_bus.this.arn)
  ${fromEach('description event_pattern retention_days')}
}
resource "aws_scheduler_schedule_group" "this" {
  for_each = var.create && var.create_schedule_groups ? var.schedule_groups : {}
  name     = lookup(each.value, "name_prefix", null) == null ? lookup(each.value, "name", each.key) : null
  ${fromEach('name_prefix tags')}
}
resource "aws_scheduler_schedule" "this" {
  for_each   = var.create && var.create_schedules ? var.schedules : {}
  name       = ${suffixed('schedule')}
  group_name = try(aws_scheduler_schedule_group.this[each.value.group_name].id, each.value.group_name, null)
  state      = lookup(each.value, "state", true) ? "ENABLED" : "DISABLED"
  schedule_expression_timezone = lookup(each.value, "timezone", null)
  ${fromEach('description schedule_expression start_date end_date')}
  flexible_time_window {
    mode = lookup(each.value, "use_flexible_time_window", false) ? "FLEXIBLE" : "OFF"
    ${fromEach('maximum_window_in_minutes')}
  }
  target {
    ${fromEach('arn input retry_policy eventbridge_parameters')}
    sqs_parameters     = try({ message_group_id = each.value.message_group_id }, null)
    dead_letter_config = try({ arn = each.value.dead_letter_arn }, null)
  }
}
output "eventbridge_bus_name" { value = var.bus_name }
output "eventbridge_bus_arn" { value = data.aws_cloudwatch_event_bus.this.arn }
output "eventbridge_rule_arns" { value = { for key, rule in aws_cloudwatch_event_rule.this : key => rule.arn } }
`;

/** What the most common registry modules create, as far as messages are concerned. */
export const MODULES = {
  'terraform-aws-modules/sqs/aws': SQS,
  'terraform-aws-modules/sns/aws': SNS,
  'terraform-aws-modules/lambda/aws': LAMBDA,
  'terraform-aws-modules/eventbridge/aws': EVENTBRIDGE,
};
