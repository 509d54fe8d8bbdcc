import { amqpDescriptor } from '../connectors/amqp/descriptor.ts';
import { awsDescriptor } from '../connectors/aws/descriptor.ts';
import { gcpDescriptor } from '../connectors/gcp/descriptor.ts';
import { kafkaDescriptor } from '../connectors/kafka/descriptor.ts';
import { mqttDescriptor } from '../connectors/mqtt/descriptor.ts';
import { nativeDescriptor } from '../connectors/native/descriptor.ts';
import { serviceBusDescriptor } from '../connectors/service-bus/descriptor.ts';

/** All connectors, in the order in which they start. No other file outside a connector's folder imports from that folder. */
export const CONNECTORS = [
  nativeDescriptor,
  awsDescriptor,
  gcpDescriptor,
  amqpDescriptor,
  kafkaDescriptor,
  serviceBusDescriptor,
  mqttDescriptor,
] as const;
