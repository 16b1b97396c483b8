// State machines that depend on the clock, the time zone or the language of a node. They read them through references
// that were taken when this module was loaded, which a patched global cannot intercept.
import { create } from './contract-machine.js';

const { now } = Date;
const OriginalDate = Date;
const { hrtime } = process;
const format = new Intl.DateTimeFormat('en', { day: 'numeric' }).format.bind(undefined);
const { getHours } = Date.prototype;

export const byNow = () => create(() => Math.floor(now() / 60_000));
export const byDate = () => create(() => new OriginalDate().getUTCHours());
export const byHrtime = () => create(() => hrtime()[0]);
export const byFormat = () => create(() => Number(format()));
export const byTimeZone = () => create(() => getHours.call(new Date(0)));
export const byLanguage = () => create(() => (1234.5).toLocaleString().indexOf('.'));
