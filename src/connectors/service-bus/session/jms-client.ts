/** Whether the `user-agent` of an `open` is that of Azure's JMS library, which Spring Cloud Azure's JMS starter uses. */
export function isJmsClient(userAgent: string): boolean {
  return userAgent.startsWith('ServiceBusJms');
}
