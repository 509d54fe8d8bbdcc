import type { ConsumerName, Message, ProducerName } from './wire.ts';

/**
 * What a consumer sees of a message's one attribute: under which name and with which value (the seeds' channel mappings and
 * the rules for foreign messages).
 *
 * - SQS and SNS write attributes as tags `sqs_attr_{name}` = `{type}|{value}`, which only SQS reads back as attributes.
 * - AMQP keeps headers in its metadata envelope, so a native consumer has only its properties as tags. The others see the headers.
 * - Pub/Sub attributes and native tags are tags as they are.
 */
export function expectedAttribute(
  producer: ProducerName,
  consumer: ConsumerName,
  { attribute }: Message,
): { readonly name: string; readonly value: string } {
  switch (producer) {
    case 'SQS':
    case 'SNS':
      return consumer === 'SQS'
        ? attribute
        : { name: `sqs_attr_${attribute.name}`, value: `String|${attribute.value}` };
    case 'AMQP':
      return consumer !== 'native' ? attribute : { name: 'amqp.content-type', value: 'text/plain' };
    case 'Pub/Sub':
    case 'native':
      return attribute;
  }
}

/** The sender's metadata as a consumer sees it. Undefined if there was none or the protocol cannot show it. */
export function expectedMetadata(
  producer: ProducerName,
  consumer: ConsumerName,
  { attribute }: Message,
): string | undefined {
  if (consumer === 'SQS' || consumer === 'Pub/Sub') return undefined;
  if (producer === 'native') return 'native metadata';
  const envelope = JSON.stringify({ amqp_headers: { [attribute.name]: attribute.value } });
  if (consumer === 'native') return producer === 'AMQP' ? envelope : '';
  return undefined;
}
