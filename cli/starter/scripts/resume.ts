// Resumes the effects that a restore has paused. Run it alongside the server, with its DATA_DIR.
import { messageOf } from 'memoir';
import { askProgram } from 'memoir/control';

const dir = process.env['DATA_DIR'];
const from = process.argv[2];
if (!dir || (from !== 'earliest' && from !== 'restore' && from !== 'latest')) {
  console.error(`Set DATA_DIR, and say which pending deliveries to send:
  earliest  all of them, although those from before the restore may have been sent already
  restore   those that were added after the restore
  latest    none`);
  process.exit(2);
}

try {
  const resumed = (await askProgram(dir, { kind: 'resumeEffects', from }))?.resumed;
  if (resumed === undefined) throw new Error(`No server is running on ${dir}.`);
  console.log(resumed.length === 0 ? 'No effect is paused.' : `Resumed ${resumed.join(', ')}.`);
} catch (error) {
  console.error(messageOf(error));
  process.exit(1);
}
