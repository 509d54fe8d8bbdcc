import { ServiceBusClient } from '@azure/service-bus';

export function emulatorConnectionString(port: number): string {
  return `Endpoint=sb://127.0.0.1:${port};SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE;UseDevelopmentEmulator=true;`;
}

/** Sends `body` to the queue `orders`, and resolves with the body that it receives from there. */
export async function serviceBusRoundTrip(connectionString: string, body: string): Promise<unknown> {
  const client = new ServiceBusClient(connectionString);
  try {
    await client.createSender('orders').sendMessages({ body });
    const [message] = await client
      .createReceiver('orders', { receiveMode: 'receiveAndDelete' })
      .receiveMessages(1);
    return message?.body as unknown;
  } finally {
    await client.close();
  }
}
