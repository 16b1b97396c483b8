// For `node --import`: hides /proc from this process, as on macOS. The programs that it starts still see it.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

for (const [owner, name] of [
  [fs, 'readFileSync'],
  [fs, 'readlinkSync'],
  [fs.promises, 'readFile'],
]) {
  const read = owner[name];
  owner[name] = (path, ...rest) => read(String(path).startsWith('/proc/') ? '/proc/missing' : path, ...rest);
}
syncBuiltinESMExports();
