import * as v from 'valibot';
import { filledList, oneOf, structure, whole } from '../../../input/schemas/shapes.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Backups } from '../../backup/backups.ts';
import { BACKUP_READ_BYTES_MAX, BACKUP_READ_RANGES_MAX } from '../requests/limits.ts';
import { readBody } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

export const readRequest = structure({
  node: v.string(),
  partition: whole(0),
  of: oneOf(['state', 'bodies']),
  ranges: filledList(
    v.strictTuple([whole(0), whole(1)], 'must be a start and a length'),
    BACKUP_READ_RANGES_MAX,
  ),
});

interface BackupRoute {
  readonly Params: { readonly id: string };
}

/** The broker only takes snapshots and serves their bytes. `polymq backup` builds the export from them, in its own process and memory. */
export function backupRoutes(app: Routes, backups: Backups): void {
  app.post('/api/v1/backups', async (_request, reply) => {
    return reply.status(201).send((await backups.open()) satisfies Json<'Backup'>);
  });

  app.post<BackupRoute>('/api/v1/backups/:id/read', async (request, reply) => {
    const { node, ...read } = readBody(readRequest, request.body);
    if (read.ranges.reduce((sum, [, length]) => sum + length, 0) > BACKUP_READ_BYTES_MAX)
      throw new BrokerError('invalid-argument', `ranges: may cover at most ${BACKUP_READ_BYTES_MAX} bytes`);
    const { bytes, damaged }: Json<'BackupBytes'> = await backups.read(request.params.id, node, read);
    // Base64 needs no escaping, and JSON.stringify would take longer to scan it than the read took.
    return reply.type('application/json').send(`{"damaged":${JSON.stringify(damaged)},"bytes":"${bytes}"}`);
  });

  app.put<BackupRoute>('/api/v1/backups/:id', async (request, reply) => {
    await backups.keep(request.params.id);
    return reply.status(204).send();
  });

  app.delete<BackupRoute>('/api/v1/backups/:id', async (request, reply) => {
    await backups.close(request.params.id);
    return reply.status(204).send();
  });
}
