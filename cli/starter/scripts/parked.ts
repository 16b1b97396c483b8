// Lists, retries or skips the deliveries that effects have parked. Run it alongside the server, with its DATA_DIR.
import { join } from 'node:path';

import { messageOf } from 'memoir';
import { askProgram, type ControlAnswer, type ControlRequest } from 'memoir/control';

const USAGE = `Set DATA_DIR, and give no arguments to list the parked deliveries, or one of these:
  retry KEY  tries the delivery again
  skip KEY   drops it, so that the later events of its stream continue`;

const dir = process.env['DATA_DIR'] || fail(USAGE, 2);
const [action, key, ...rest] = process.argv.slice(2);

if (action === undefined) {
  const { parked: deliveries = [] } = await ask({ kind: 'listParked' });
  if (deliveries.length === 0) console.log('No delivery is parked.');
  for (const { key: parkedKey, effect, event, parked } of deliveries)
    console.log(`${quoted(parkedKey)}\n  ${effect}, ${event.type}: ${parked?.error}`);
} else if ((action === 'retry' || action === 'skip') && key !== undefined && rest.length === 0) {
  await ask({ kind: `${action}Delivery`, key });
  console.log(action === 'retry' ? 'The delivery is due again.' : 'The delivery is dropped.');
} else fail(USAGE, 2);

async function ask(request: ControlRequest): Promise<ControlAnswer> {
  try {
    // A node of a cluster has its socket in the subfolder `state`.
    const answer = (await askProgram(dir, request)) ?? (await askProgram(join(dir, 'state'), request));
    return answer ?? fail(`No server is running on ${dir}.`, 1);
  } catch (error) {
    return fail(messageOf(error), 1);
  }
}

/** A key can contain the id that a client gave its command, so it must be safe to paste into a shell. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

function fail(message: string, code: number): never {
  console.error(message);
  process.exit(code);
}
