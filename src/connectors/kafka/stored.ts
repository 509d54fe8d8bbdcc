import type { StoredData } from '../kit/descriptor.ts';
import type { KafkaConfig } from './config.ts';
import { FORMAT, translator } from './records/translator.ts';
import { storedResources } from './resources/collections.ts';

export async function loadStored(): Promise<
  StoredData<{ readonly connectors: { readonly kafka: KafkaConfig } }>
> {
  return {
    translators: { [FORMAT]: translator },
    resources: (broker, { connectors }) => storedResources(broker, connectors.kafka),
  };
}
