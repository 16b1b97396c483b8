/** The edition of the measured stores and nodes: the one that the manual teaches. */
export const EDITION = 2027.1;
