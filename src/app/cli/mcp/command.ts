import type { Command } from 'commander';
import { addApi, ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';

/** `polymq mcp`. */
export function mcpCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('mcp'), terminal)
    .description(
      'let a coding assistant inspect a running broker, by the Model Context Protocol on standard input and output',
    )
    .option('--allow-writes', 'also offer the tools that send, create, delete, purge and redrive')
    .action(async () => {
      const api = new ApiClient(command);
      if (terminal.typed === true)
        terminal.error('This command is meant to be started by an MCP client. Press Ctrl-D to end it.\n');
      // Loaded here, because the help and the completion define every command, and should not wait for the SDK.
      const { serveMcp } = await import('./server.ts');
      await serveMcp(api, terminal, command.opts()['allowWrites'] === true);
    });
}
